using System.Globalization;
using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Graft's string-building functions match SQLite's built-ins byte for byte and never exceed the maximum value size.
/// </summary>
[Trait("Tier", "All")]
public sealed class CollectingFunctionTests
{
    private const string Rows = """
        WITH t(i, k, v) AS (VALUES
            (1, 'a', NULL), (2, 'b', 42), (3, NULL, 'gone'), (4, 'ä"\/', -1.5), (5, '', 1e300),
            (6, 7, char(0, 1, 8, 9, 10, 11, 12, 13, 31, 32, 34, 39, 92, 127, 128, 0x1F600)),
            (7, 'x' || char(0) || 'y', 9e999), (8, 'j', json('{"a" : [1, "],[", {}]}')), (9, 'n', -9e999),
            (10, 1.25, 0.1), (11, 'b2', jsonb('[1,{"x":"\u0007"}]')), (12, NULL, 1), (13, 'k', 9223372036854775807),
            (14, 'e', ''), (15, 'r', 100.0))
        """;

    private const string Many =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20),"
        + " z(z) AS (SELECT CAST(zeroblob(4000000) AS TEXT))";

    private const string Window = "OVER (ORDER BY i ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING)";
    private const string Ahead = "OVER (ORDER BY i ROWS BETWEEN 3 FOLLOWING AND 4 FOLLOWING)";

    public static TheoryData<string> Statements =>
        [
            "SELECT json_group_array(v), json_group_object(k, v) FROM t",
            "SELECT hex(jsonb_group_array(v)), hex(jsonb_group_object(k, v)) FROM t",
            "SELECT json_group_array(v ORDER BY i DESC), json_group_array(DISTINCT k) FROM t",
            "SELECT json_group_array(v) FILTER (WHERE i > 99), json_group_object(k, v) FILTER (WHERE i > 99) FROM t",
            "SELECT json_group_object(k, v) FILTER (WHERE k IS NULL) FROM t",
            "SELECT hex(jsonb_group_array(v)), hex(jsonb_group_object(k, v)) FROM t WHERE i > 99",
            "SELECT json_array(json_group_array(v), 1, jsonb_group_array(v)) FROM t",
            "SELECT json_array(jsonb_group_array(v), jsonb_group_object(k, v)) FROM t WHERE i > 99",
            "SELECT json_group_array(json_object('k', k, 'v', v)) FROM t",
            "SELECT json_group_array(json_array(k, v, i)) FROM t",
            "SELECT hex(jsonb_array(k, v, i)), hex(jsonb_object('k', k, 'v', v)) FROM t",
            "SELECT json_pretty(json_array(k, v, json_array(i, json_object('a', i, 'b', '[,]')))) FROM t",
            "SELECT json_pretty(json_array(k, json('[]'), json('{}'), json_array(v)), k) FROM t",
            "SELECT concat(k, v, i), concat_ws(k, v, i, NULL, v), concat_ws(', ', k, v, i) FROM t",
            $"SELECT json_group_array(v) {Window}, json_group_object(k, v) {Window} FROM t",
            $"SELECT hex(jsonb_group_array(v) {Window}), hex(jsonb_group_object(k, v) {Window}) FROM t",
            $"SELECT json_group_array(v) {Ahead}, json_group_object(k, v) {Ahead} FROM t",
            "SELECT json_group_array(json_array(v)) OVER (ORDER BY i / 3 RANGE 1 PRECEDING) FROM t",
            "SELECT json_array(), json_object(), hex(jsonb_array()), hex(jsonb_object())",
            "SELECT json_array(jsonb_array(1), jsonb_object('a', 2), '[1]', json_quote('a'))",
            "SELECT json_object('a')",
            "SELECT json_object(1, 2)",
            "SELECT json_object('a', x'00', 1, 2)",
            "SELECT json_object('a', x'')",
            "SELECT json_array(x'0102')",
            "SELECT json_group_array(x'0102')",
            "SELECT concat(NULL), concat_ws(NULL, 1), concat_ws(',', NULL), concat(x'41', x'4200')",
            "SELECT concat()",
            "SELECT concat_ws(1)",
            "SELECT json_pretty()",
            "SELECT json_pretty('[1,')",
            "SELECT json_pretty(NULL), json_pretty(5), json_pretty('[1,/*\"[*/2]', NULL)",
            "SELECT json_pretty(jsonb('[1,[2,{\"a\":null}]]'), char(9))",
            "SELECT json_group_array(column1) FROM (VALUES (0.1), (1e15), (1e16), (123456789012345678), "
                + "(-0.0), (2.5e-7),"
                + " (1.7976931348623157e308), (5e-324), (0.30000000000000004))",
        ];

    [Theory]
    [MemberData(nameof(Statements))]
    public async Task Each_function_matches_sqlites_result(string statement)
    {
        string sql = $"{Rows} {statement}";
        string expected = OfSqlite(sql);
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Equal(expected, Told(await database.ExecuteAsync(sql)));
        Assert.Equal(expected, Told(await database.QueryAsync(sql)));
    }

    /// <summary>Other applications could not read such a schema.</summary>
    [Theory]
    [InlineData("concat()")]
    [InlineData("concat_ws(a)")]
    [InlineData("json_pretty(a, a, a)")]
    public async Task A_generated_column_with_a_wrong_argument_count_is_rejected(string call)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync($"CREATE TABLE t(a, b AS ({call}))");

        Assert.Contains("wrong number of arguments", answer.FirstFailure?.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// SQLite's built-ins would build gigabytes here, because each control character takes six bytes in JSON.
    /// </summary>
    [Theory]
    [InlineData("json_group_array(z) FROM n, z")]
    [InlineData("json_group_object(i, z) FROM n, z")]
    [InlineData("jsonb_group_array(z) FROM n, z")]
    [InlineData("jsonb_group_object(i, z) FROM n, z")]
    [InlineData("json_group_array(z) OVER (ORDER BY i) FROM n, z")]
    [InlineData("json_pretty('[[[[[[[1,2,3,4,5,6,7,8,9]]]]]]]', hex(z)) FROM z")]
    [InlineData("json_array(z, z, z, z, z, z, z) FROM z")]
    [InlineData("jsonb_array(z, z, z, z, z, z, z) FROM z")]
    [InlineData("json_object('a', z, 'b', z, 'c', z, 'd', z) FROM z")]
    [InlineData("concat(z, z, z, z, z, z, z, z, z, z, z, z, z, z, z, z, z) FROM z")]
    [InlineData("concat_ws(z, z, z, z, z, z, z, z, z, z, z) FROM z")]
    public async Task No_result_exceeds_the_maximum_value_size(string text)
    {
        string sql = $"{Many} SELECT {text}";
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");
        SqlRequest request = TestDatabase.Request($"INSERT INTO t {sql}") with
        {
            StepBudget = SqlRequest.StepBudgetMax,
        };

        SqlFailure? written = (await database.ExecuteAsync(request))[0].FirstFailure;
        SqlFailure? read = (await database.QueryAsync(sql)).FirstFailure;

        Assert.Equal((ResultCode.TooBig, ResultCode.TooBig), (written?.Code, read?.Code));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    private static string Told(SqlAnswer answer) =>
        answer.FirstFailure is { } failure ? failure.Message : TestDatabase.Text(answer);

    private static string OfSqlite(string sql)
    {
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        using SqliteConnection plain = SqliteConnection.Open(SqliteLibrary.Load(null), ":memory:", Flags, vfs: null);
        int code = plain.TryPrepare(Encoding.UTF8.GetBytes(sql), keep: false, out SqliteStatement? statement, out _);
        if (code != ResultCode.Ok)
        {
            return plain.Message;
        }

        using (statement)
        {
            var rows = new List<string>();
            while ((code = statement!.Step()) == ResultCode.Row)
            {
                rows.Add(
                    string.Join(
                        '|',
                        Enumerable
                            .Range(0, statement.ColumnCount)
                            .Select(column => string.Create(CultureInfo.InvariantCulture, $"{statement.Value(column)}"))
                    )
                );
            }

            return code == ResultCode.Done ? string.Join('\n', rows) : plain.Message;
        }
    }
}
