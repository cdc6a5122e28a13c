namespace Graft.Sqlite;

/// <summary>The names in a SELECT that expand to more than one word, each with its word count.</summary>
/// <param name="outer">The names of the enclosing SELECT, which are visible in this one too.</param>
/// <param name="comparer">Compares names.</param>
internal sealed class NameSizes(NameSizes? outer, NameComparer comparer)
{
    private readonly Dictionary<byte[], long> _sizes = new(comparer);

    internal NameSizes? Outer { get; } = outer;

    internal IEnumerable<KeyValuePair<byte[], long>> Own => _sizes;

    /// <summary>The largest size in this scope and the enclosing ones.</summary>
    internal long Largest { get; private set; } = outer?.Largest ?? 1;

    /// <summary>Adds a relation's columns to <paramref name="names"/>, which is created on demand.</summary>
    /// <returns>The work done, in the units of <see cref="WalkEffort"/>.</returns>
    internal static long Add(ref NameSizes? names, NameSizes? outer, Relation relation, NameComparer comparer)
    {
        long effort = relation.Columns.Count + relation.Others.Count;
        foreach (ColumnSize column in relation.Columns.Concat(relation.Others))
        {
            if (column.Size > 1)
            {
                names ??= new NameSizes(outer, comparer);
                names.Add(column.Name, column.Size);
                effort += WalkEffort.OfName(column.Name.Length);
            }
        }

        return effort;
    }

    internal void Add(byte[] name, long size)
    {
        _sizes[name] = Math.Max(size, _sizes.GetValueOrDefault(name));
        Largest = Math.Max(Largest, size);
    }

    internal long Of(ReadOnlySpan<byte> name) =>
        _sizes.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out long size) ? size : 1;
}
