namespace Graft.Sqlite.Tests;

/// <summary>
/// SQL that would stall or crash all nodes at once instead fails with the same result on each
/// (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
public sealed class CostTests
{
    private const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100000000) ";

    public static TheoryData<string> Expensive =>
        [
            "SELECT instr(hex(zeroblob(1500000)), hex(zeroblob(700000)) || 'x')",
            Many + "SELECT sum(instr(hex(zeroblob(1500)), hex(zeroblob(700 + i % 2)) || 'x')) FROM n",
            Many + "SELECT sum(length(replace(hex(zeroblob(2000)), hex(zeroblob(1000 + i % 2)) || 'x', ''))) FROM n",
            Many
                + "SELECT sum(hex(zeroblob(2000)) LIKE '%' || replace(hex(zeroblob(500 + i % 2)), '0', '0%') "
                + "|| 'x') FROM n",
            Many
                + "SELECT sum(hex(zeroblob(2000)) GLOB '*' || replace(hex(zeroblob(500 + i % 2)), '0', '0*') "
                + "|| 'x') FROM n",
            Many + "SELECT sum(length(trim(hex(zeroblob(2000)), hex(zeroblob(1000 + i % 2)) || 'x'))) FROM n",
            Many + "SELECT sum(length(zeroblob(4000 + i % 2) || zeroblob(90))) FROM n",
            Many + "SELECT sum(length(printf(replace(hex(zeroblob(600)), '0', '%f'), i))) FROM n",
            Many + "SELECT sum(length(format(replace(hex(zeroblob(600)), '0', '%f'), i))) FROM n",
            Many
                + "SELECT sum(length(unhex(hex(zeroblob(2000 + i % 2)), replace(hex(zeroblob(1000)), '0', "
                + "'-')))) FROM n",
            Many + "INSERT INTO t SELECT zeroblob(4000) FROM n",
            Many + "INSERT INTO t SELECT randomblob(3000000) FROM n",
            Many + "SELECT count(*) FROM (SELECT group_concat(i) OVER (ORDER BY i) FROM n)",
            "SELECT "
                + string.Join(", ", Enumerable.Range(0, 2000).Select(static i => $"hex(zeroblob({1_000_000 + i}))")),
            "SELECT 1 WHERE "
                + string.Join(
                    " AND ",
                    Enumerable.Range(0, 900).Select(static i => $"length(hex(zeroblob({1_000_000 + i})) || 'a') > 1")
                ),
            "WITH c0 AS (SELECT 1 AS x)"
                + string.Concat(
                    Enumerable.Range(1, 40).Select(static i => $", c{i} AS (SELECT a.x FROM c{i - 1} a, c{i - 1} b)")
                )
                + " SELECT count(*) FROM c40",
            "WITH c0(x) AS (SELECT 1)"
                + string.Concat(Enumerable.Range(1, 20_000).Select(static i => $",c{i} AS(SELECT*FROM c{i - 1})"))
                + " SELECT * FROM c20000",
            "CREATE VIEW v0 AS SELECT 1 AS x;"
                + string.Concat(
                    Enumerable
                        .Range(1, 30)
                        .Select(static i =>
                            $"CREATE VIEW v{i} AS SELECT x FROM v{i - 1} UNION ALL SELECT x FROM v{i - 1};"
                        )
                )
                + "SELECT count(*) FROM v30",
            "SELECT " + List(1_000, static i => $"sum(a) OVER (ORDER BY a + {i})") + " FROM t",
            ";; SELECT " + List(1_000, static i => $"sum(a) OVER (ORDER BY a + {i})") + " FROM t",
            "SELECT "
                + List(1_000, static i => $"sum(a) OVER w{i}")
                + " FROM t WINDOW "
                + List(1_000, static i => $"w{i} AS (ORDER BY a + {i})"),
            "SELECT "
                + List(200, static i => $"sum(a) OVER (PARTITION BY a + {i} ORDER BY {List(1_000, static _ => "a")})")
                + " FROM t",
            "SELECT "
                + List(400, static i =>
                    string.Join('+', Enumerable.Range(40 * i, 40).Select(static j => $"sum(a + {j})"))
                )
                + " FROM t",
            "SELECT 1 WHERE 0 IN (" + List(32_000, static i => $":p{i}") + ")",
            "SELECT CASE a "
                + string.Concat(Enumerable.Range(0, 32_000).Select(static i => $" WHEN {i} THEN {i}"))
                + " END FROM t",
            "WITH " + List(32_000, static i => $"c{i} AS (SELECT 1)") + " SELECT 1",
            $"CREATE TABLE w({List(1_900, static i => $"c{i}")}); "
                + $"{string.Join(" UNION ", Enumerable.Repeat("SELECT * FROM w", 400))} ORDER BY "
                + $"{List(1_900, static i => $"{i + 1}")}",
            string.Concat(
                Enumerable.Repeat(
                    "SELECT 1 FROM " + string.Join(", ", Enumerable.Range(0, 60).Select(static i => $"t a{i}")) + ";",
                    200
                )
            ),
        ];

    public static TheoryData<string> ExpensiveToAsk =>
        [
            "SELECT instr(hex(zeroblob(15000000)), hex(zeroblob(7000000)) || 'x')",
            "SELECT hex(zeroblob(15000000)) LIKE '%' || replace(hex(zeroblob(7000)), '0', '0%') || 'x'",
            "SELECT json_set('{}', '$' || replace(hex(zeroblob(500000)), '0', '.a'), 1)",
            "SELECT "
                + string.Join(", ", Enumerable.Range(0, 2000).Select(static i => $"hex(zeroblob({30_000_000 + i}))")),
            "WITH c0 AS (SELECT 1 AS x)"
                + string.Concat(
                    Enumerable.Range(1, 40).Select(static i => $", c{i} AS (SELECT a.x FROM c{i - 1} a, c{i - 1} b)")
                )
                + " SELECT count(*) FROM c40",
            "WITH c0(x) AS (SELECT 1)"
                + string.Concat(Enumerable.Range(1, 20_000).Select(static i => $",c{i} AS(SELECT*FROM c{i - 1})"))
                + " SELECT * FROM c20000",
        ];

    /// <summary>
    /// SQLite would append two billion characters one by one, although the result is known to be too big.
    /// </summary>
    [Theory]
    [InlineData("SELECT printf('%.2000000000c', 'x')")]
    [InlineData("SELECT printf('%5d %-.*lc', 1, 2000000000, 'x')")]
    [InlineData("SELECT printf('%.*s%.*c', 1, 'x', -2000000000, 'x')")]
    [InlineData("SELECT printf(replace(hex(zeroblob(1000)), '0', '%.60000000c'))")]
    [InlineData("SELECT printf('%.*c', 3000000000, 'x')")]
    public async Task Printf_rejects_a_repeat_count_above_the_size_limit(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        const string Error =
            "error 18: string or blob too big: a value or row can have at most 64 MiB; use smaller values";
        Assert.Equal(Error, TestDatabase.Text(await database.ExecuteAsync(sql)));
        Assert.Equal(Error, await database.RowsAsync(sql));
    }

    /// <summary>SQLite uses the low 32 bits. An exception would stop every node that applies the entry.</summary>
    [Theory]
    [InlineData("9223372036854775807", "'7'")]
    [InlineData("-9223372036854775808", "'7'")]
    [InlineData("4294967299", "'  7'")]
    public async Task A_width_beyond_32_bits_behaves_as_in_sqlite(string width, string expected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Equal(expected, await database.RowsAsync($"SELECT printf('%*d', {width}, 7)"));
    }

    /// <summary>Long VALUES lists and bulk updates do not count as expensive to compile.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task ALongStatementThatIsQuicklyCompiledIsCheapAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)");

        Assert.Equal(
            "changed 30000 last 30000",
            TestDatabase.Text(
                await database.ExecuteAsync("INSERT INTO t(a, b) VALUES " + List(30_000, static i => $"(-{i}, x'00')"))
            )
        );
        Assert.Equal(
            "changed 2000 last 0",
            TestDatabase.Text(
                await database.ExecuteAsync(
                    "UPDATE t SET a=CASE id "
                        + string.Concat(Enumerable.Range(1, 2_000).Select(static i => $"WHEN {i} THEN 'a{i}' "))
                        + $" END WHERE id IN ({List(2_000, static i => $"{i + 1}")})"
                )
            )
        );
        Assert.Equal(
            string.Join('|', Enumerable.Repeat(7, 100)),
            TestDatabase.Text(
                await database.ExecuteAsync(
                    $"SELECT {List(100, static i => $"sum(id) OVER (PARTITION BY a, b ORDER BY id + {i})")} "
                        + "FROM t WHERE id=7"
                )
            )
        );
        Assert.Equal(
            "'a7'|'00002.50|ccc'",
            await database.RowsAsync("SELECT a, printf('%08.2f|%.3c', 2.5, 'c') FROM t WHERE id=7")
        );
    }

    private static string List(int count, Func<int, string> item) =>
        string.Join(',', Enumerable.Range(0, count).Select(item));

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(ExpensiveToAsk))]
    public async Task AQueryThatNothingCouldInterruptIsRefusedAsync(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        SqlAnswer answer = await database.QueryAsync(sql);

        Assert.NotNull(answer.FirstFailure);
        Assert.Equal("1", await database.RowsAsync("SELECT 1"));
    }

    /// <summary>
    /// SQLite creates the path's elements recursively. Half a million of them would crash every node, again on each
    /// restart.
    /// </summary>
    [Fact]
    public async Task APathThatIsTooDeepForTheStackIsRefusedAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlAnswer answer = await database.ExecuteAsync(
            "SELECT json_set('{}', ?1, 1)",
            SqlValue.FromText("$" + string.Concat(Enumerable.Repeat(".a", 480_000)))
        );
        Assert.StartsWith(
            "a JSON path in json_set must not exceed 65536 bytes",
            answer.FirstFailure?.Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Metered functions delegate to SQLite's built-ins and return the same results, including JSON subtypes.
    /// </summary>
    [Fact]
    public async Task Metered_functions_return_the_same_results_as_sqlite()
    {
        const string Sql =
            "SELECT replace('as it was', '', 'x') || trim('as it was', ''), json_set('{}', '$.a', json('[1]'), "
            + "'$.b', '[1]'), json_array(json_patch('{\"a\":1}', '{\"b\":2}')), instr('abc', 'c'), instr(x'0102', "
            + "x'02'), instr(NULL, 1), instr(1234, 3),"
            + " typeof(replace(12, 1, 2)), trim('xxaxx', 'x'), 'abc' LIKE 'A_%', 'a%c' LIKE 'a!%c' ESCAPE '!', "
            + "'abc' GLOB 'a*', printf('%05d|%s', 42, x'41'), count(*), json_extract('[1,2,3]', '$[0]', '$[1]', "
            + "'$[2]', '$[0]', '$[1]', '$[2]', '$[0]')";
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string expected =
            "'as it wasas it was'|'{\"a\":[1],\"b\":\"[1]\"}'|'[{\"a\":1,\"b\":2}]'"
            + "|3|2|NULL|3|'text'|'a'|1|1|1|'00042|A'|1|'[1,2,3,1,2,3,1]'";
        Assert.Equal(expected, TestDatabase.Text(await database.ExecuteAsync(Sql)));
        Assert.Equal(expected, await database.RowsAsync(Sql));
        Assert.Equal(
            "error 1: ESCAPE expression must be a single character",
            TestDatabase.Text(await database.ExecuteAsync("SELECT like('a', 'b', 'cc')"))
        );
        Assert.Equal(
            "1\n2\n3",
            TestDatabase.Text(
                await database.ExecuteAsync("SELECT count(*) OVER (ORDER BY column1) FROM (VALUES (1), (2), (3))")
            )
        );
    }

    /// <summary>Ordinary use of large values hits no limit.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task LongValuesAreKeptAndChangedAsync()
    {
        byte[] blob = new byte[900_000];
        Array.Fill(blob, (byte)7);
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Effects,
            [
                TestDatabase.Request("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, n DEFAULT 0)"),
                TestDatabase.Request(
                    "INSERT INTO t(a, b) VALUES (?, ?)",
                    SqlValue.FromBlob(blob),
                    SqlValue.FromText("one")
                ),
                TestDatabase.Request("UPDATE t SET b=?", SqlValue.FromBlob(blob)),
                TestDatabase.Request("INSERT INTO t(a) VALUES ('small'); UPDATE t SET n=n+1"),
                TestDatabase.Request("SELECT id, length(a), length(b), n FROM t"),
            ]
        );
        Assert.Equal("1|900000|900000|1\n2|5|NULL|1", answers[^1]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Expensive))]
    public async Task AnExpensiveRequestIsRefusedAndLeavesNothingAsync(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");
        UInt128 before = await database.DigestAsync();

        // A statement that would run for minutes is aborted just as well with a tenth of the budget.
        SqlRequest request = TestDatabase.Request(sql);
        long steps = sql.StartsWith(Many, StringComparison.Ordinal) ? request.StepBudget / 10 : request.StepBudget;
        SqlAnswer answer = (await database.ExecuteAsync(request with { StepBudget = steps }))[0];

        Assert.StartsWith("the request is too expensive: ", answer.Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
    }
}
