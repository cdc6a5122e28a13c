using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// FTS3 and FTS4 indexes read their automerge setting from the <c>_stat</c> table, at commit if not earlier. If the
/// table is gone by then, SQLite fails the COMMIT of the whole batch.
/// </summary>
[Trait("Tier", "All")]
public sealed class IndexMergeTests
{
    private const string Insert = "INSERT INTO f(a) VALUES ('one two')";
    private const string Merge = "INSERT INTO f(f) VALUES ('merge=2,2')";
    private const string Optimize = "INSERT INTO f(f) VALUES ('optimize')";
    private const string Fail = "INSERT INTO t VALUES (1)";
    private const string Add = "ALTER TABLE t ADD COLUMN b";
    private const string MergeAndFail = "INSERT INTO f(f) VALUES ('merge=2,2'), ('nonsense')";
    private const string Automerge = "INSERT INTO f(f) VALUES ('automerge=8')";
    private const string Record =
        "INSERT INTO t(a) "
        + "VALUES (random() || ' ' || last_insert_rowid() || ' ' || changes() || ' ' || total_changes())";

    // Enough words to trigger an automerge, if enabled.
    private const string Long =
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
        + "INSERT INTO f SELECT group_concat(hex(randomblob(8)), ' ') FROM n";

    public static TheoryData<string[]> Scripts =>
        new(
            [Insert, $"{Merge}; {Fail}"],
            [$"{Insert}; {Merge}; {Fail}"],
            [Insert, Fail, $"{Merge}; {Fail}"],
            [Insert, Add, $"{Merge}; {Fail}"],
            [Insert, Merge, $"CREATE TABLE u(a); {Fail}", "DROP TABLE f"],
            [Insert, Merge, Add, "DROP TABLE f"],
            [Insert, Merge, Add, "ALTER TABLE f RENAME TO g"],
            [Optimize, Add, "DROP TABLE f"],
            [Optimize, Add, "ALTER TABLE f RENAME TO g"],
            [$"{Optimize}; {Add}; DROP TABLE f"],
            [Insert, MergeAndFail],
            [$"{Insert}; {MergeAndFail}; {Insert}; SELECT changes(), total_changes(), random()"],
            [$"BEGIN; {Insert}; {MergeAndFail}; {Insert}; SELECT changes(), total_changes(), random(); COMMIT"],
            ["INSERT INTO f(f, a) VALUES (NULL, 'one two'), ('merge=2,2', 1), ('nonsense', 1)"],
            ["INSERT INTO f(f, a) VALUES (NULL, 'one'), ('merge=2,2', 1), (NULL, hex(zeroblob(9000)))"],
            [Insert, Merge, Insert, Insert, $"BEGIN; {Insert}; {Add}; {Record}; COMMIT"],
            [Insert, Merge, $"BEGIN; {Insert}; {Add}; {Record}; COMMIT; INSERT OR ROLLBACK INTO t(a) VALUES (1)"],
            [Insert, Automerge],
            [Insert, "INSERT INTO f(f) VALUES ('automerge=8'), ('nonsense')"]
        );

    [Theory]
    [MemberData(nameof(Scripts))]
    public async Task A_batch_can_be_committed_whatever_an_index_has_merged(string[] texts)
    {
        // The default tier uses only FTS3, which creates its _stat table on demand.
        string[] modules = TestTier.IsAll ? ["fts3", "fts4", "fts5"] : ["fts3"];
        foreach (string module in modules)
        {
            foreach (bool isOne in new[] { true, false })
            {
                for (ulong seed = 1; seed <= TestTier.Size(quick: 1UL, all: 1UL, soak: 3UL); seed++)
                {
                    await Agreement.OfAsync(
                        ReplicationMode.Effects,
                        ScriptOf(module, texts, isOne),
                        seed,
                        likePlain: false
                    );
                }
            }
        }
    }

    [Theory]
    [MemberData(nameof(Scripts))]
    public async Task A_batch_with_index_merges_commits_under_every_rule_set(string[] texts)
    {
        foreach (SqlRules rules in RuleSets.All)
        {
            await AssertBatchingHasNoEffectAsync(ReplicationMode.Effects, rules, ScriptOf("fts3", texts, isOne: false));
        }
    }

    [Theory]
    [InlineData("fts3")]
    [InlineData("fts4")]
    [InlineData("fts5")]
    public async Task Random_index_writes_and_alterations_do_not_depend_on_batching(string module)
    {
        string[] statements =
        [
            Insert,
            Insert,
            Merge,
            Optimize,
            Fail,
            "DELETE FROM f WHERE rowid = (SELECT max(rowid) FROM f)",
            "INSERT INTO g(a) VALUES ('three')",
            "INSERT INTO g(g) VALUES ('merge=2,2')",
            "SAVEPOINT s",
            "ROLLBACK TO s",
            "ROLLBACK; BEGIN",
            "INSERT OR ROLLBACK INTO t(a) VALUES (1)",
            "CREATE VIRTUAL TABLE h USING fts4(a); DROP TABLE h",
            Add,
            "ALTER TABLE t DROP COLUMN b",
            "ALTER TABLE t RENAME COLUMN a TO a",
        ];
        var random = new Random(1);
        string draw(int number) =>
            $"BEGIN; {string.Join("; ", random.GetItems(statements, 1 + (number % 5)))}; {Record}; COMMIT";
        foreach (SqlRules rules in TestDatabase.StatementRuleSets)
        {
            foreach (bool isInteractive in new[] { false, true })
            {
                string[] texts = ["CREATE VIRTUAL TABLE g USING fts3(a)", .. Enumerable.Range(0, 40).Select(draw)];
                await AssertBatchingHasNoEffectAsync(
                    ReplicationMode.Statements,
                    rules,
                    ScriptOf(module, texts, isOne: false),
                    isInteractive
                );
            }
        }
    }

    [Theory]
    [InlineData("fts3", $"{Merge}; {Insert}; {Insert}", $"{Insert}; {Add}")]
    [InlineData("fts4", Insert, "ROLLBACK TO missing")]
    [InlineData("fts3", "CREATE VIRTUAL TABLE g USING fts5(a)", $"{Insert}; ROLLBACK TO missing; {Insert}")]
    public async Task An_interactive_transaction_does_not_depend_on_batching(string module, string earlier, string sql)
    {
        foreach (SqlRules rules in RuleSets.All)
        {
            SqlRequest[] script = ScriptOf(module, [earlier, $"BEGIN; {sql}; {Record}; COMMIT"], isOne: false);
            await AssertBatchingHasNoEffectAsync(ReplicationMode.Effects, rules, script, isInteractive: true);
        }
    }

    [Theory]
    [InlineData("SAVEPOINT s", Merge, "ROLLBACK TO s")]
    [InlineData(MergeAndFail)]
    [InlineData("SAVEPOINT s", MergeAndFail, Insert, "ROLLBACK TO s", MergeAndFail)]
    [InlineData(Merge, Add, "DROP TABLE f")]
    public async Task An_interactive_transaction_with_index_merges_commits(params string[] calls)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"CREATE VIRTUAL TABLE f USING fts3(a); CREATE TABLE t(a); {Insert}; {Insert}");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(Insert);
        foreach (string call in calls)
        {
            transaction.Execute(call);
        }

        transaction.Execute("INSERT INTO t(a) VALUES (7)");

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("7", await database.RowsAsync("SELECT a FROM t"));
    }

    [Theory]
    [InlineData("fts3")]
    [InlineData("fts4")]
    public Task Changes_after_an_index_write_and_alter_table_matches_sqlite(string module) =>
        Agreement.OfAsync(
            ReplicationMode.Effects,
            ScriptOf(module, [$"{Insert}; {Add}; SELECT changes()"], isOne: false),
            seed: 1
        );

    [Fact]
    public async Task A_rejected_automerge_setting_has_no_effect()
    {
        UInt128[] digests = new UInt128[2];
        for (int i = 0; i < digests.Length; i++)
        {
            await using TestDatabase database = await TestDatabase.OpenAsync();
            await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts4(a)");
            await database.ExecuteAsync(i == 0 ? Automerge : "SELECT 1");
            for (int batch = 0; batch < 3; batch++)
            {
                await database.ExecuteAsync([.. Enumerable.Repeat(TestDatabase.Request(Long), 20)]);
            }

            digests[i] = await database.DigestAsync();
        }

        Assert.Equal(digests[1], digests[0]);
    }

    [Fact]
    public async Task An_index_in_a_loaded_database_does_not_automerge()
    {
        byte[] file = LoadedDatabaseTests.Make($"CREATE VIRTUAL TABLE f USING fts4(a); {Automerge}");
        UInt128[] digests = new UInt128[2];
        for (int i = 0; i < digests.Length; i++)
        {
            await using TestDatabase database = await TestDatabase.OpenAsync();
            Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
            int batch = i == 0 ? 1 : 20;
            for (int left = 60; left > 0; left -= batch)
            {
                await database.ExecuteAsync([.. Enumerable.Repeat(TestDatabase.Request(Long), batch)]);
            }

            digests[i] = await database.DigestAsync();
        }

        Assert.Equal(digests[1], digests[0]);
    }

    private static async Task AssertBatchingHasNoEffectAsync(
        ReplicationMode mode,
        SqlRules rules,
        SqlRequest[] script,
        bool isInteractive = false
    )
    {
        await using TestDatabase each = await TestDatabase.OpenAsync(mode, options => options with { Rules = rules });
        await using TestDatabase together = await TestDatabase.OpenAsync(mode, options =>
            options with
            {
                Rules = rules,
            }
        );
        var commands = new List<ReadOnlyMemory<byte>>();
        var expected = new List<string>();
        foreach (SqlRequest request in script)
        {
            byte[] command = SqlWire.Encode(request);
            if (
                isInteractive
                && rules.Number > 1
                && request.Statements[0].Sql.Split("; ") is ["BEGIN", .. var calls, _]
            )
            {
                using TestTransaction transaction = await TestTransaction.BeginAsync(each, rules: rules);
                foreach (string call in calls.Where(call => !call.Contains("OR ROLLBACK", StringComparison.Ordinal)))
                {
                    transaction.Execute(call);
                }

                command = transaction.Run.WhyNotCommit() is null ? transaction.Run.Command() : command;
            }

            commands.Add(command);
            expected.Add(Describe((await each.ApplyCommandsAsync(command))[0]));
            await each.CommitAsync();
        }

        ReadOnlyMemory<byte>[] answers = await together.ApplyCommandsAsync([.. commands]);
        await together.CommitAsync();

        Assert.Equal(expected, answers.Select(Describe));
        Assert.Equal(await each.DigestAsync(), await together.DigestAsync());
    }

    private static string Describe(ReadOnlyMemory<byte> answer) => TestDatabase.Text(SqlWire.DecodeAnswer(answer));

    private static SqlRequest[] ScriptOf(string module, string[] texts, bool isOne)
    {
        string make = $"CREATE VIRTUAL TABLE f USING {module}(a); CREATE TABLE t(a UNIQUE); {Fail}";
        string[] script = [make, Insert, Insert, "SELECT 1", .. texts, "SELECT count(*) FROM t"];
        return [.. script.Select(sql => TestDatabase.Request(sql) with { AllOrNothing = isOne })];
    }
}
