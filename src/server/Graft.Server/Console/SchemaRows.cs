using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A contiguous range of rows in a result.</summary>
/// <param name="Of">The statement's rows, or null if there are none.</param>
/// <param name="First">The index of the first row.</param>
/// <param name="End">The index after the last row.</param>
internal readonly record struct SchemaRows(SqlRows? Of, int First, int End)
{
    internal int Count => End - First;

    internal ReadOnlySpan<SqlValue> this[int at] => Of![First + at];

    /// <summary>Returns all rows of a statement, or no rows if the statement failed or didn't run.</summary>
    internal static SchemaRows All(SqlResult? result) =>
        result is SqlRows rows ? new SchemaRows(rows, 0, rows.Count) : default;

    /// <summary>Splits the rows into runs with the same value in a column.</summary>
    internal IEnumerable<SchemaRows> By(int column)
    {
        for (int first = First, end; first < End; first = end)
        {
            string value = TextAt(first, column);
            for (end = first + 1; end < End && TextAt(end, column) == value; )
            {
                end++;
            }

            yield return this with
            {
                First = first,
                End = end,
            };
        }
    }

    private string TextAt(int row, int column) => Of![row][column].ToString();
}
