using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Estimates the row counts and sizes of tables. SQLite stores no row count, so counting a large table is slow.
/// </summary>
/// <param name="tables">The tables whose sizes are filled in.</param>
/// <param name="runQueries">Runs queries with a time limit.</param>
internal sealed class TableSizes(
    IEnumerable<SchemaTable> tables,
    Func<IReadOnlyList<SqlStatement>, TimeSpan, Task<SqlAnswer>> runQueries
)
{
    // This many rows can be counted in a few milliseconds.
    private const long QuickMax = 50_000;
    private const int SampleRows = 200;

    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(2);

    // Per-row overhead: the row header and the cell pointer in the page.
    private const int RowBytes = 8;

    private readonly SchemaTable[] _tables = [.. tables.Where(static table => table.Type == "table")];

    internal async Task AddAsync()
    {
        long?[] rows = await QueryAsync(_tables, static table =>
            string.Create(
                CultureInfo.InvariantCulture,
                $"SELECT count(*) FROM (SELECT 1 FROM {Quoted(table)} LIMIT {QuickMax + 1})"
            )
        );
        long?[] bytes = await QueryAsync(_tables, BytesOf);
        SchemaTable[] large = [.. _tables.Where((_, at) => rows[at] > QuickMax)];
        long?[] counts = await QueryAsync(large, static table => $"SELECT count(*) FROM {Quoted(table)}");

        // If a table couldn't be counted in time, use the rowid range as an upper bound.
        long?[] spans = await QueryAsync(large, static table =>
            table.HasNoRowId ? "SELECT NULL" : $"SELECT max(rowid) - min(rowid) + 1 FROM {Quoted(table)}"
        );
        for (int at = 0; at < _tables.Length; at++)
        {
            int largeIndex = Array.IndexOf(large, _tables[at]);
            long? count = largeIndex < 0 ? rows[at] : counts[largeIndex] ?? spans[largeIndex];
            _tables[at].RowCount = count;
            _tables[at].IsCounted = count is not null && (largeIndex < 0 || counts[largeIndex] is not null);
            _tables[at].Bytes = count == 0 ? 0 : (long?)(count * (double?)bytes[at]);
        }
    }

    private static string BytesOf(SchemaTable table)
    {
        string[] columns =
        [
            .. Enumerable.Range(0, table.Columns.Count).Select(at => QuotedName(table.Columns[at][1].Text)),
        ];
        string length = string.Join(" + ", columns.Select(static column => $"coalesce(octet_length({column}), 0)"));
        string sample = $"SELECT {string.Join(", ", columns)} FROM {Quoted(table)} LIMIT {SampleRows}";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"SELECT CAST(avg({length}) AS INTEGER) + {columns.Length + RowBytes} FROM ({sample})"
        );
    }

    private async Task<long?[]> QueryAsync(SchemaTable[] targets, Func<SchemaTable, string> sqlFor)
    {
        if (targets.Length == 0)
        {
            return [];
        }

        SqlAnswer answer = await runQueries([.. targets.Select(table => new SqlStatement(sqlFor(table)))], TimeMax);
        long?[] numbers = new long?[targets.Length];
        foreach (SqlRows rows in answer.Results.OfType<SqlRows>())
        {
            numbers[rows.Item] = rows.Count > 0 && rows[0][0].Kind == SqlValueKind.Integer ? rows[0][0].Integer : null;
        }

        return numbers;
    }

    private static string Quoted(SchemaTable table) => QuotedName(table.Name);

    private static string QuotedName(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
}
