#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.

namespace Graft.Sqlite.Tests;

/// <summary>Tests that a rollback leaves no state of a virtual table in a connection that other clients use.</summary>
[Trait("Tier", "All")]
public sealed class VirtualTableRollbackTests
{
    private const string Pages =
        "CREATE VIRTUAL TABLE page USING fts5(title, body); CREATE TABLE best(id); CREATE TABLE once(a UNIQUE); "
        + "INSERT INTO once VALUES (1); "
        + "INSERT INTO page VALUES ('oak', 'x y'), ('x y', 'oak oak'), ('a', 'b'), ('a', 'b'), ('a', 'b');";

    private const string Weights = "INSERT INTO page(page, rank) VALUES ('rank', 'bm25(100.0, 1.0)')";
    private const string Refused = "INSERT INTO four VALUES ('oak'); INSERT INTO four(four) VALUES ('automerge=2')";
    private const string Conflict = "INSERT OR ROLLBACK INTO once VALUES (1)";
    private const string StoreBest = "INSERT INTO best SELECT rowid FROM page('oak') ORDER BY rank LIMIT 1 RETURNING *";

    private const string Schema =
        Pages
        + """
            CREATE VIRTUAL TABLE words USING fts5vocab(page, row);
            CREATE VIRTUAL TABLE three USING fts3(a); INSERT INTO three VALUES ('oak');
            CREATE VIRTUAL TABLE four USING fts4(a); INSERT INTO four VALUES ('oak');
            CREATE VIRTUAL TABLE terms USING fts4aux(four);
            CREATE VIRTUAL TABLE box USING rtree(id, low, high); INSERT INTO box VALUES (1, 0, 1);
            CREATE TABLE point(at F32_BLOB(2));
            """;

    private const string Numbers = "WITH n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 200)";

    // Searches each table, and writes to it. The shadow tables reveal the options that only affect writes.
    private const string Probe = $"""
        SELECT rowid, rank FROM page('oak') ORDER BY rank;
        DELETE FROM page WHERE rowid=1; INSERT INTO page(page) VALUES ('flush');
        {Numbers} INSERT INTO page SELECT 'w' || i, 'elm' FROM n; INSERT INTO page(page, rank) VALUES ('merge', 1);
        SELECT id, length(block) FROM page_data; SELECT * FROM page_config; SELECT count(*) FROM words;
        INSERT INTO three VALUES ('elm'); SELECT docid, offsets(three) FROM three WHERE a MATCH 'oak OR elm';
        INSERT INTO four VALUES ('elm'); SELECT docid, hex(matchinfo(four, 'nx')) FROM four WHERE a MATCH 'oak OR elm';
        SELECT * FROM terms; SELECT id, hex(value) FROM four_stat; SELECT count(*) FROM sqlite_master;
        INSERT INTO box VALUES (NULL, 2, 3); SELECT * FROM box WHERE low < 9; SELECT count(*) FROM box_node
        """;

    private static readonly string[] Changes =
    [
        Weights,
        "INSERT INTO page(page, rank) VALUES ('secure-delete', 1)",
        "INSERT INTO page(page, rank) VALUES ('secure-delete', 1); DELETE FROM page WHERE rowid=2; "
            + "INSERT INTO page(page) VALUES ('flush')",
        "INSERT INTO page(page, rank) VALUES ('pgsz', 32), ('hashsize', 1), ('automerge', 2), ('crisismerge', 2), "
            + "('usermerge', 2), ('deletemerge', 1), ('insttoken', 1)",
        "INSERT INTO page VALUES ('oak', 'oak'); INSERT INTO page(page) VALUES ('optimize')",
        "INSERT INTO three VALUES ('oak'); INSERT INTO three(three) VALUES ('merge=2,2')",
        Refused,
        $"{Numbers} INSERT INTO box SELECT i, i, i FROM n",
        $"{Numbers} INSERT INTO box SELECT i, i, i FROM n; ANALYZE",
    ];

    private static readonly SqlTransactionOptions[] Transactions = [new(), LockCluster.Locking];

    // The ways in which a request's transaction is rolled back, each with a part of its error.
    private static readonly (string Sql, string? Error)[] Ends =
    [
        ("; ROLLBACK", null),
        ("", "COMMIT"),
        ($"; {Conflict}", "once.a"),
    ];

    [Fact]
    public async Task No_rollback_affects_later_statement_entries()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        async Task<string> RunAsync(string sql) => TestDatabase.Text(await database.ExecuteAsync(sql));
        await RunAsync(Schema);
        string expected = await RunAsync($"BEGIN; {Probe}; ROLLBACK");
        Assert.DoesNotMatch("error|refused", expected);

        foreach (string change in Changes)
        {
            foreach ((string end, string? error) in Ends)
            {
                string result = await RunAsync($"BEGIN; {change}{end}");
                Assert.True(change == Refused || HasOnly(error, result), $"{change}{end}:\n{result}");
                Assert.Equal(expected, await RunAsync($"BEGIN; {Probe}; ROLLBACK"));
            }
        }
    }

    [Fact]
    public void No_rollback_affects_other_clients_under_effects_replication() =>
        Play(
            $"{Schema} CREATE INDEX near ON point(libsql_vector_idx(at)); INSERT INTO point VALUES (vector32('[1,1]'))",
            [.. Changes, "INSERT INTO point VALUES (vector32('[1,0]'))"],
            $"{Probe}; SELECT id FROM vector_top_k('near', vector32('[1,0]'), 1)"
        );

    /// <summary>A schema change earlier in the batch makes SQLite drop the option at a rollback.</summary>
    [Fact]
    public async Task All_nodes_store_the_same_rows_after_a_rollback()
    {
        string[] results = await Agreement.OfAsync(
            ReplicationMode.Statements,
            [
                TestDatabase.Request(Pages),
                TestDatabase.Request($"BEGIN; {Weights}; ROLLBACK; {StoreBest}"),
                TestDatabase.Request($"{Weights}; INSERT INTO once VALUES (1)") with
                {
                    AllOrNothing = true,
                },
                TestDatabase.Request(StoreBest),
                TestDatabase.Request(Weights),
                TestDatabase.Request(StoreBest),
            ],
            likePlain: false
        );

        Assert.EndsWith("\n2", results[1], StringComparison.Ordinal);
        Assert.Equal(("2", "1"), (results[3], results[5]));
    }

    /// <summary>VACUUM inserts into the table that holds an index's options.</summary>
    [Fact]
    public async Task A_rollback_takes_the_same_steps_after_a_vacuum()
    {
        const string Undone = "BEGIN; CREATE TABLE undone(a, b, c); ROLLBACK";
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync(Pages);
        SqlAnswer before = await database.ExecuteAsync(Undone);
        await database.ExecuteAsync("VACUUM");
        SqlAnswer after = await database.ExecuteAsync(Undone);

        Assert.Equal(before.Steps, after.Steps);
    }

    /// <summary>Rule set 6 is released, so its nodes must keep deciding as those of that release do.</summary>
    [Fact]
    public async Task Rule_set_6_keeps_the_rolled_back_option()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Sixth,
            }
        );
        await database.ExecuteAsync(Pages);
        await database.ExecuteAsync($"BEGIN; {Weights}; ROLLBACK");

        Assert.Equal("1", TestDatabase.Text(await database.ExecuteAsync(StoreBest)));
    }

    private static void Play(string schema, string[] changes, string probe) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                world.Configure = StateClient.AllowParts;
                await world.StartAsync("a");
                SqliteDatabase database = at("a");
                await LockCluster.WriteAsync(database, schema);
                string expected = await ProbeAsync(database, probe);
                Assert.DoesNotMatch("error|refused", expected);
                string rows = RowsOf(await TransactionAsync(database, new(), probe));

                foreach (string change in changes)
                {
                    foreach (SqlTransactionOptions options in change == Refused ? [] : Transactions)
                    {
                        string undone = $"SAVEPOINT s; {change}; ROLLBACK TO s; {probe}";
                        string within = RowsOf(await TransactionAsync(database, options, undone));
                        Assert.True(rows == within, $"ROLLBACK TO after {change}:\n{rows}\nbecame\n{within}");
                    }

                    foreach ((string name, string? error, Func<Task<string>> rollBack) in RollbacksOf(database, change))
                    {
                        string result = await rollBack();
                        Assert.True(change == Refused || HasOnly(error, result), $"{name} of {change}:\n{result}");
                        string actual = await ProbeAsync(database, probe);
                        Assert.True(expected == actual, $"{name} of {change}:\n{expected}\nbecame\n{actual}");
                    }
                }
            }
        );

    private static string RowsOf(string results) =>
        string.Join(
            '\n',
            results.Split('\n').Where(static line => !line.StartsWith("changed", StringComparison.Ordinal))
        );

    // Whether the first error is the expected one, which follows the change.
    private static bool HasOnly(string? error, string results) =>
        error is null
            ? RowsOf(results).Length == 0
            : RowsOf(results).Split('\n')[0].Contains(error, StringComparison.Ordinal);

    private static IEnumerable<(string Name, string? Error, Func<Task<string>> RollBack)> RollbacksOf(
        SqliteDatabase database,
        string change
    )
    {
        foreach ((string end, string? error) in Ends)
        {
            yield return ($"request '{end}'", error, () => RequestAsync(database, $"BEGIN; {change}{end}"));
        }

        foreach (SqlTransactionOptions options in Transactions)
        {
            yield return ($"{options}", null, () => TransactionAsync(database, options, change));
        }
    }

    // Runs on the writer's connection and on a fork.
    private static async Task<string> ProbeAsync(SqliteDatabase database, string probe) =>
        await RequestAsync(database, $"BEGIN; {probe}; ROLLBACK") + await TransactionAsync(database, new(), probe);

    private static async Task<string> RequestAsync(SqliteDatabase database, string sql) =>
        TestDatabase.Text((await database.ExecuteAsync(TestDatabase.Request(sql))).Answer);

    private static async Task<string> TransactionAsync(
        SqliteDatabase database,
        SqlTransactionOptions options,
        string sql
    )
    {
        await using SqlTransaction transaction = await database.BeginAsync(options);
        try
        {
            return TestDatabase.Text(await transaction.ExecuteAsync(TestDatabase.Request(sql)));
        }
        catch (TransactionRefusedException refused)
        {
            return TestDatabase.Text(refused.Failure);
        }
    }
}
