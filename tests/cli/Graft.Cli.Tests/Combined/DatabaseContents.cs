using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>A database's schema and rows, and the results of searches in its full-text and vector indexes.</summary>
internal sealed class DatabaseContents
{
    private const string Schema =
        "SELECT m.type, m.name, m.sql, l.type, l.wr FROM sqlite_master AS m LEFT JOIN pragma_table_list AS l "
        + "ON l.name = m.name AND l.schema = 'main' WHERE m.name NOT GLOB 'sqlite_stat*' AND l.type IS NOT 'shadow' "
        + "AND m.sql IS NOT NULL";

    private const string Statistics = "statistics";
    private const string Definition = "definition of ";
    private const string RowIds = "rowids of ";

    private readonly SortedDictionary<string, List<string>> _parts = new(StringComparer.Ordinal);

    internal List<string> this[string part] => _parts.GetValueOrDefault(part, []);

    internal static async Task<DatabaseContents> ReadAsync(CombinedCluster cluster, string database)
    {
        var contents = new DatabaseContents();
        SqlRows schema = await QueryAsync(Schema);
        for (int row = 0; row < schema.Count; row++)
        {
            SqlValue[] values = schema[row].ToArray();
            (string name, string sql) = (values[1].Text, values[2].Text);
            contents._parts[Definition + name] = [sql];
            if (values[0].Text == "table")
            {
                bool isVirtual = values[3].Text == "virtual";
                await AddAsync(name, $"SELECT {(isVirtual ? "rowid, " : "")}* FROM \"{name}\"");
                if (!isVirtual && values[4].Integer == 0 && name != "sqlite_sequence")
                {
                    await AddAsync(RowIds + name, $"SELECT rowid, * FROM \"{name}\"");
                }
            }

            if (SearchOf(name, sql) is { } search)
            {
                await AddAsync($"search in {name}", search);
            }
        }

        await AddAsync("user_version", "PRAGMA user_version");
        if ((await QueryAsync("SELECT 1 FROM sqlite_master WHERE name = 'sqlite_stat1'")).Count > 0)
        {
            await AddAsync(Statistics, "SELECT * FROM sqlite_stat1 WHERE tbl = 'measured'");
        }

        return contents;

        async Task AddAsync(string part, string sql) => contents._parts[part] = Format(await QueryAsync(sql));

        async Task<SqlRows> QueryAsync(string sql)
        {
            SqlAnswer answer = await cluster.QueryAsync(database, sql);
            Assert.True(answer.FirstFailure is null, $"{sql}: {answer.FirstFailure}");
            return (SqlRows)answer.Results[0];
        }
    }

    internal static bool IsDefinition(string part) => part.StartsWith(Definition, StringComparison.Ordinal);

    /// <summary>Whether a part is the statistics or a table's hidden rowids, which a dump doesn't contain.</summary>
    internal static bool IsAbsentFromDump(string part) =>
        part == Statistics || part.StartsWith(RowIds, StringComparison.Ordinal);

    /// <summary>Asserts that another database has the same contents, apart from the ignored parts.</summary>
    internal void AssertEqual(DatabaseContents actual, string subject, Func<string, bool>? ignores = null)
    {
        // A leader adds missing statistics by itself, at a time that the test doesn't control.
        string[] differences =
        [
            .. from part in _parts.Keys.Union(actual._parts.Keys, StringComparer.Ordinal)
            where ignores?.Invoke(part) != true && !(part == Statistics && this[part].Count == 0)
            where !this[part].SequenceEqual(actual[part], StringComparer.Ordinal)
            select $"{part} lacks {Excess(this[part], actual[part])}, and adds {Excess(actual[part], this[part])}",
        ];
        Assert.True(differences.Length == 0, $"{subject} differs:\n{string.Join('\n', differences)}");

        static string Excess(List<string> rows, List<string> others) =>
            $"[{string.Join("; ", rows.Except(others, StringComparer.Ordinal).Take(5))}] of {rows.Count} rows";
    }

    private static string? SearchOf(string name, string sql) =>
        sql.Contains("USING fts", StringComparison.Ordinal)
            ? $"SELECT rowid FROM \"{name}\" WHERE \"{name}\" MATCH 'one OR four'"
        : sql.Contains("USING vec0", StringComparison.Ordinal)
            ? $"SELECT rowid, distance FROM {name} WHERE e MATCH '[1,1]' AND k = 1000"
        : sql.Contains("libsql_vector_idx", StringComparison.Ordinal)
            ? $"SELECT id FROM vector_top_k('{name}', vector32('[1,1]'), 1000)"
        : null;

    private static List<string> Format(SqlRows rows) =>
        [
            .. Enumerable
                .Range(0, rows.Count)
                .Select(row => string.Join(", ", rows[row].ToArray().Select(Format)))
                .Order(StringComparer.Ordinal),
        ];

    // The bytes distinguish texts that aren't valid UTF-8, and reals that print alike.
    private static string Format(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => $"{value}/{BitConverter.DoubleToInt64Bits(value.Real):x}",
            SqlValueKind.Blob => $"x'{Convert.ToHexString(value.Bytes.Span)}'",
            SqlValueKind.Text when value.Bytes.Span.ContainsAnyExceptInRange((byte)' ', (byte)'~') =>
                $"text x'{Convert.ToHexString(value.Bytes.Span)}'",
            SqlValueKind.Text => $"'{value.Text}'",
            _ => $"{value}",
        };
}
