namespace Graft.Sqlite;

/// <summary>The cost of referencing a table, view, common table expression or subquery in a statement.</summary>
/// <param name="Cost">The cost of compiling the relation at the reference.</param>
/// <param name="Columns">The columns, from left to right.</param>
/// <param name="Others">Other names by which a column may be referenced, such as the text of its expression.</param>
/// <param name="IsPartial">
/// Whether <paramref name="Columns"/> is incomplete, as for a table or a <c>SELECT *</c>. A column that is not in
/// <paramref name="Others"/> either counts as one word.
/// </param>
internal sealed record Relation(
    SqlCost Cost,
    IReadOnlyList<ColumnSize> Columns,
    IReadOnlyList<ColumnSize> Others,
    bool IsPartial
)
{
    /// <summary>A table without generated columns.</summary>
    internal static readonly Relation Table = new(SqlCost.Table, [], [], IsPartial: true);

    /// <summary>The size of the largest column.</summary>
    internal long Largest => Columns.Concat(Others).Select(static column => column.Size).DefaultIfEmpty(1).Max();

    /// <summary>Returns a copy with renamed columns, as in <c>c(a, b) AS (…)</c>.</summary>
    internal Relation Renamed(IReadOnlyList<byte[]> names)
    {
        long largest = Largest;
        return this with
        {
            Columns =
            [
                .. names.Select(
                    (name, at) => new ColumnSize(name, IsPartial || at >= Columns.Count ? largest : Columns[at].Size)
                ),
            ],
            Others = [],
            IsPartial = false,
        };
    }
}

/// <summary>The number of words that a reference to a column expands to: those of the column's expression.</summary>
internal readonly record struct ColumnSize(byte[] Name, long Size);
