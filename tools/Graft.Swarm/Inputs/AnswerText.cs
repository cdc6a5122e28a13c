using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Formats results as strings for comparison: equal results produce equal strings.</summary>
internal static class AnswerText
{
    private const int ShownMax = 300;

    /// <summary>Formats results in order.</summary>
    /// <param name="results">The results.</param>
    /// <param name="hasRowIds">Whether to include the last inserted rowids.</param>
    internal static string Of(IReadOnlyList<SqlResult> results, bool hasRowIds = true) =>
        string.Join('\n', results.Select(result => Of(result, hasRowIds)));

    private static string Of(SqlResult result, bool hasRowIds) =>
        result switch
        {
            SqlRows rows => OfRows(rows, hasRowIds),
            SqlChange change => string.Create(
                CultureInfo.InvariantCulture,
                $"{change.Item}: {change.RowsAffected} " + $"changed{LastRowId(change.LastRowId, hasRowIds)}"
            ),
            SqlFailure failure => $"{failure.Item}: error {failure.Code}: {failure.Message}",
            _ => throw new InvalidOperationException($"Unknown result type: {result}."),
        };

    private static string LastRowId(long rowId, bool counts) =>
        counts ? string.Create(CultureInfo.InvariantCulture, $", last rowid {rowId}") : "";

    private static string OfRows(SqlRows rows, bool hasRowIds)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{rows.Item}: {rows.Count} rows of ");
        text.AppendJoin(
            ", ",
            rows.Columns.Select(static column => $"{column.Name} {column.DeclaredType} " + $"{column.Table}")
        );
        text.Append(
            CultureInfo.InvariantCulture,
            $", {rows.RowsAffected} " + $"changed{LastRowId(rows.LastRowId, hasRowIds)}"
        );
        for (int row = 0; row < rows.Count; row++)
        {
            text.Append("\n  ").AppendJoin(" | ", rows[row].ToArray().Select(OfValue));
        }

        return text.ToString();
    }

    private static string OfValue(SqlValue value)
    {
        if (value.Kind is not (SqlValueKind.Text or SqlValueKind.Blob))
        {
            return value.Kind == SqlValueKind.Real
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"{value} " + $"({BitConverter.DoubleToInt64Bits(value.Real):x})"
                )
                : value.ToString();
        }

        // Different invalid UTF-8 bytes decode to the same string, so add the length and a checksum.
        ReadOnlySpan<byte> bytes = value.Bytes.Span;
        string text = value.ToString();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{(text.Length > ShownMax ? text[..ShownMax] + "…" : text)} ({bytes.Length}, {Crc32C.Of(bytes):x})"
        );
    }
}
