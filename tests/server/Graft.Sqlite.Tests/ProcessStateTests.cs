using System.Buffers.Binary;
using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Results and step counts depend only on the database and the entry, not on what a process has done before.
/// </summary>
public sealed class ProcessStateTests
{
    private const string Documents =
        "CREATE TABLE doc(body, picture); CREATE TABLE o(n); INSERT INTO doc VALUES (hex(zeroblob(1500)), x'ff')";

    private const string GrowBuffer = "SELECT length(json_array(body, body)) FROM doc";
    private const string OverflowThenFail = "INSERT INTO o SELECT json_array(body, body, picture) FROM doc";

    // Longer than the smallest value size limit.
    private static readonly string Long = new('w', 5000);

    private static readonly string LongExpression = string.Join('+', Enumerable.Repeat("10000000000", 400));

    // The first request creates the schema. The others run twice, so that each sees the state left by all of them.
    private static readonly Dictionary<string, string[][]> Histories = new()
    {
        ["text buffers"] =
        [
            [Documents],
            [OverflowThenFail],
            ["SELECT json_object('a', body, 'b', body, 'c', picture) FROM doc"],
            ["SELECT jsonb_array(body, body, picture) FROM doc"],
            ["SELECT length(concat_ws(body, body)) FROM doc"],
            ["SELECT length(json_group_array(body)), json_group_object(NULL, body) FROM doc, json_each('[1,2]')"],
            ["SELECT length(concat(body, body, body)), length(json_pretty(json_array(body, body))) FROM doc"],
            [GrowBuffer],
        ],
        ["statements inside functions"] =
        [
            [Documents],
            [$"SELECT printf('%d'{string.Concat(Enumerable.Repeat(", 1", 900))})"],
            [$"SELECT json_set('{{}}'{string.Concat(Enumerable.Repeat(", '$.a', json('1')", 300))})"],
            ["SELECT instr(body, '1'), body LIKE '%1', length(replace(body, '0', 'ab')), json_array(9e999) FROM doc"],
            ["SELECT ef_add('-1.5', '0.25'), ef_sum('-2.5'), printf('%,.2f', -1234.5), CAST(-0.5 AS TEXT)"],
        ],
        ["identifiers used as strings"] =
        [
            [Documents],
            [$"SELECT length(\"{Long}\") AS n FROM doc"],
            [$"INSERT INTO o SELECT body = \"{Long}\" FROM doc"],
        ],
        ["long column defaults"] =
        [
            [$"CREATE TABLE d(a NOT NULL, b DEFAULT \"{Long}\", c DEFAULT {Long})"],
            ["INSERT OR IGNORE INTO d(a) VALUES (NULL)"],
            ["INSERT INTO d(a) VALUES (1)"],
        ],
        ["expressions in column defaults"] =
        [
            [
                "CREATE TABLE l(a, b DEFAULT (fts5_locale('en', 'x')));"
                    + " CREATE TABLE d(a, b DEFAULT (random()), c DEFAULT (randomblob(4)), d DEFAULT (changes()),"
                    + " e DEFAULT (total_changes()), f DEFAULT (last_insert_rowid()), g DEFAULT CURRENT_TIMESTAMP);"
                    + " CREATE TABLE j(a, b DEFAULT (json_array(hex(zeroblob(1500)), hex(zeroblob(1500)), x'ff')))",
            ],
            ["INSERT INTO l(a) VALUES (1) RETURNING b"],
            ["INSERT INTO d(a) VALUES (1), (2) RETURNING *"],
            ["INSERT INTO j(a) VALUES (1)"],
            ["SELECT length(json_array(hex(zeroblob(3000))))"],
        ],
        ["expired statements"] =
        [
            [$"{Documents}; ANALYZE"],
            [$"SELECT {LongExpression}"],
            ["PRAGMA defer_foreign_keys=ON"],
            [$"SELECT {LongExpression}"],
            ["ANALYZE", $"SELECT {LongExpression}"],
        ],
        ["schema objects and counters"] =
        [
            [
                "CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, a); CREATE INDEX pa ON p(a) WHERE a > 1;"
                    + " CREATE TABLE c(p REFERENCES p ON DELETE CASCADE); CREATE VIEW v AS SELECT * FROM p, c;"
                    + " CREATE VIRTUAL TABLE f USING fts5(x, locale=1); CREATE VIRTUAL TABLE r USING rtree(id, x, y);"
                    + " CREATE TRIGGER t AFTER INSERT ON p BEGIN INSERT INTO c VALUES (new.id); END",
            ],
            ["SELECT changes(), total_changes(), last_insert_rowid()"],
            ["INSERT INTO p(a) VALUES (1), (2), (3)", "SELECT * FROM v", "DELETE FROM p WHERE a = 2"],
            ["INSERT INTO f VALUES (fts5_locale('en', 'a word'))", "SELECT x, rank FROM f('word')"],
            ["INSERT INTO r VALUES (NULL, 1, 2)", "SELECT * FROM r WHERE x < 5"],
            ["SELECT name FROM pragma_table_list", "SELECT key FROM json_tree('[1,[2]]')"],
            ["INSERT OR ROLLBACK INTO p VALUES (1, 1)", "SELECT count(*) FROM p"],
        ],
    };

    public static TheoryData<string, int> Cases
    {
        get
        {
            var cases = new TheoryData<string, int>();
            foreach (string history in Histories.Keys)
            {
                cases.Add(history, RuleSets.Third.Number);
                cases.Add(history, RuleSets.Seventh.Number);
            }

            return cases;
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Cases))]
    public async Task A_restarted_node_returns_the_same_results_and_step_counts_as_a_warm_one(string history, int rules)
    {
        await using TestDatabase warm = await OpenAsync(RuleSets.All[rules - 1]);
        await using TestDatabase restarted = await OpenAsync(RuleSets.All[rules - 1]);
        string[][] requests = Histories[history];

        foreach (string[] statements in requests.Concat(requests.Skip(1)))
        {
            await restarted.ReopenAsync();
            SqlAnswer expected = (await warm.ExecuteAsync(Request(statements)))[0];
            SqlAnswer actual = (await restarted.ExecuteAsync(Request(statements)))[0];

            Assert.True(statements != requests[0] || expected.FirstFailure is null, TestDatabase.Text(expected));
            string sql = statements[0][..Math.Min(60, statements[0].Length)];
            Assert.Equal((sql, expected.Steps), (sql, actual.Steps));
            Assert.Equal(TestDatabase.Text(expected), TestDatabase.Text(actual));
        }

        Assert.Equal(await warm.DigestAsync(), await restarted.DigestAsync());
    }

    /// <summary>A warm node of version 0.2.0 acknowledged these requests, and a restarted one rejected them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Replaying_rule_set_3_keeps_a_write_that_a_warm_node_acknowledged(bool hasLongString)
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Third);
        await database.ExecuteAsync(Documents);
        SqlRequest request = Request(
            hasLongString ? $"SELECT length(\"{Long}\") AS n" : OverflowThenFail,
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) INSERT INTO o SELECT i FROM n"
        );

        SqlAnswer answer = (await database.ExecuteAsync(request with { StepBudget = 100_000 }))[0];

        Assert.Null(answer.Refusal);
        Assert.Equal("2000", await database.RowsAsync("SELECT count(*) FROM o"));
    }

    [Fact]
    public async Task A_locale_in_a_column_default_is_an_error_from_rule_set_4_on()
    {
        const string Table = "CREATE TABLE t(a, b DEFAULT (fts5_locale('en', 'x')))";
        await using TestDatabase third = await OpenAsync(RuleSets.Third);
        await using TestDatabase fourth = await OpenAsync(RuleSets.Fourth);

        SqlAnswer accepted = await third.ExecuteAsync($"{Table}; INSERT INTO t(a) VALUES (1)");
        SqlAnswer rejected = await fourth.ExecuteAsync($"{Table}; INSERT INTO t(a) VALUES (1)");
        SqlAnswer explicitValue = await fourth.ExecuteAsync("INSERT INTO t VALUES (1, 2)");

        Assert.Null(accepted.FirstFailure);
        Assert.Contains("differs between nodes", rejected.FirstFailure!.Message, StringComparison.Ordinal);
        Assert.Null(explicitValue.FirstFailure);
    }

    [Fact]
    public async Task The_error_for_a_malformed_command_does_not_depend_on_the_culture()
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Seventh);
        byte[] command = [SqlFormat.Version, (byte)SqlCommandKind.Transaction, 0, .. new byte[16], 1, 0];
        BinaryPrimitives.WriteInt64LittleEndian(command.AsSpan(3), long.MinValue);
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.NumberFormat.NegativeSign = "\u2212";

        // The culture flows with this method's execution context and ends with it.
        CultureInfo.CurrentCulture = culture;
        SqlAnswer answer = SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]);

        Assert.Contains("found -9223372036854775808", answer.Refusal!.Message, StringComparison.Ordinal);
    }

    private static SqlRequest Request(params string[] statements) =>
        new([.. statements.Select(static sql => new SqlStatement(sql))]);

    private static Task<TestDatabase> OpenAsync(SqlRules rules) =>
        TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Rules = rules,
                Disk = new SimulatedDisk(new SeededRandom(1)),
            }
        );
}
