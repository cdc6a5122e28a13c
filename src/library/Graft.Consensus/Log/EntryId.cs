namespace Graft.Consensus;

/// <summary>
/// Uniquely identifies a log entry: two entries with the same term and index are the same entry (thesis §3.5).
/// </summary>
public readonly record struct EntryId(Term Term, LogIndex Index)
{
    /// <summary>The position before the first entry.</summary>
    public static EntryId Zero => default;

    /// <summary>Creates an entry ID from a raw term and index.</summary>
    public static EntryId Of(ulong term, ulong index) => new(new Term(term), new LogIndex(index));

    /// <summary>
    /// Whether a log that ends at this entry is at least as up to date as one that ends at <paramref name="other"/>
    /// (thesis §3.6.1).
    /// </summary>
    /// <remarks>
    /// Compares the last terms, then the indexes, which gives a total order. If both had to be at least as large, two
    /// nodes could each reject the other and no election would succeed.
    /// </remarks>
    public bool IsAtLeastAsUpToDateAs(EntryId other) => Term == other.Term ? Index >= other.Index : Term > other.Term;

    public override string ToString() => $"{Index}@{Term}";
}
