using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the lifetime and the limits of a <see cref="ConnectionState"/>.</summary>
public sealed class ConnectionStateTests
{
    private const string Schema =
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES (1, 'a'), (2, 'b'); "
        + "CREATE TABLE child(id REFERENCES t ON DELETE CASCADE); CREATE TABLE r(v UNIQUE ON CONFLICT REPLACE)";

    private const string Big = "CREATE TEMP TABLE big AS SELECT id, zeroblob(1200000) AS v FROM t";

    [Fact]
    [Trait("Tier", "All")]
    public void A_retry_after_a_failover_returns_the_parked_rows() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                world.Configure = StateClient.AllowParts;
                await world.StartThreeAsync();
                var client = new StateClient(at("b"));
                await client.SucceedAsync(Schema);
                SqlRequest park = TestDatabase.Request(
                    "CREATE TEMP TABLE parked AS SELECT *, randomblob(600000) AS b FROM t; DELETE FROM t"
                ) with
                {
                    Connection = client.State,
                };
                var once = new WriteOptions
                {
                    Session = await at("a").Group.OpenSessionAsync(TimeSpan.FromHours(1)),
                    Sequence = 1,
                };

                await at("a").ExecuteAsync(park, once, CancellationToken.None);
                await world.StopAsync("a");
                await world.World.DelayAsync(TimeSpan.FromSeconds(10));
                client.State = client.State.After(
                    (await at("c").ExecuteAsync(park, once, CancellationToken.None)).Answer
                );

                Assert.Equal("1200000|4", await client.RunAsync("SELECT sum(length(b)), total_changes() FROM parked"));
                await client.SucceedAsync("INSERT INTO t SELECT id, v FROM parked", "DROP TABLE parked");
                Assert.Equal("1|'a'\n2|'b'", await client.RunAsync("SELECT * FROM t"));
                Assert.Null(client.State.Temporary);
            }
        );

    [Fact]
    public void A_commit_returns_the_rows_that_its_replay_parked() => StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync("BEGIN", "CREATE TEMP TABLE parked AS SELECT * FROM t", "DELETE FROM t");
            await new StateClient(client.Database).SucceedAsync("UPDATE t SET v = upper(v)");

            await client.SucceedAsync("COMMIT");

            Assert.Equal("'A'\n'B'", await client.RunAsync("SELECT v FROM parked"));
        });

    [Fact]
    public void A_transaction_that_writes_only_temporary_tables_never_conflicts() =>
        StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync("CREATE TEMP TABLE copy(v)", "BEGIN", "INSERT INTO copy SELECT v FROM t");
            await new StateClient(client.Database).SucceedAsync("DELETE FROM t");

            await client.SucceedAsync("COMMIT");

            Assert.Equal("2", await client.RunAsync("SELECT count(*) FROM copy"));
            Assert.Equal(0, client.Database.Machine.OpenTransactions.Open);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_commit_that_destroys_stored_values_must_drop_its_large_table() =>
        StateClient.Play(Schema, static async client =>
        {
            string[] destructive =
            [
                "DELETE FROM t",
                "UPDATE t SET v = 0",
                "REPLACE INTO t VALUES (1, 0)",
                "INSERT INTO t VALUES (1, 0) ON CONFLICT DO UPDATE SET v = 0",
                "INSERT INTO r VALUES (1)",
                "DROP TABLE t",
                "ALTER TABLE t DROP COLUMN v",
            ];
            foreach (string sql in destructive)
            {
                AssertTooLarge(await client.RunAsync($"{Big}; {sql}"));
            }

            Assert.Equal("1|'a'\n2|'b'", await client.RunAsync("SELECT * FROM t"));
            await client.SucceedAsync("BEGIN", Big, "DELETE FROM t WHERE id IN (SELECT id FROM big)");
            AssertTooLarge(await client.RunAsync("COMMIT"));
            await client.SucceedAsync("DROP TABLE big", "COMMIT");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_discarded_table_can_only_be_dropped() => StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync(
                "CREATE TEMP TABLE small AS SELECT 7",
                $"{Big}; INSERT INTO t(v) VALUES (replace('c', 'x', 'y'))"
            );

            foreach (
                string sql in (string[])
                    ["SELECT count(*) FROM big", "INSERT INTO t SELECT * FROM big", "DELETE FROM big"]
            )
            {
                Assert.Contains("big were discarded", await client.RunAsync(sql), StringComparison.Ordinal);
            }

            await client.SucceedAsync("BEGIN", "SAVEPOINT s", "DROP TABLE big", "ROLLBACK TO s", "COMMIT");
            AssertTooLarge(await client.RunAsync("DELETE FROM t"));
            await client.SucceedAsync("DROP TABLE big", "DELETE FROM t");
            Assert.Equal("7", await client.RunAsync("SELECT * FROM small"));
        });

    [Fact]
    public void Rows_from_an_earlier_commit_are_never_discarded() => StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync("CREATE TEMP TABLE parked AS SELECT * FROM t", "DELETE FROM t");

            AssertTooLarge(await client.RunAsync("INSERT INTO parked VALUES (3, zeroblob(3000000))"));
            AssertTooLarge(
                await client.RunAsync(
                    "CREATE TEMP TABLE big AS SELECT *, zeroblob(1200000) FROM parked; DROP TABLE parked"
                )
            );

            Assert.Equal("2", await client.RunAsync("SELECT count(*) FROM parked"));
        });

    [Fact]
    public void The_future_of_the_connection_decides_on_a_large_table() =>
        StateClient.Play(Schema, static async client =>
        {
            client.State = new() { Future = ConnectionFuture.NeedsTemporary };
            AssertTooLarge(await client.RunAsync(Big));

            client.State = new() { Future = ConnectionFuture.OneShot };
            Assert.Contains("lost unused", await client.RunAsync(Big), StringComparison.Ordinal);

            client.State = new() { Future = ConnectionFuture.Ends };
            await client.SucceedAsync($"{Big}; DELETE FROM t");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Recreating_many_rows_costs_the_request_no_steps() => StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync(
                "CREATE TEMP TABLE ids AS "
                    + "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 130000) SELECT i FROM n"
            );
            SqlRequest request = TestDatabase.Request("INSERT INTO r SELECT max(rowid) FROM ids RETURNING v");

            SqlWritten written = await client.Database.ExecuteAsync(
                request with
                {
                    Connection = client.State,
                    StepBudget = 1000,
                },
                default,
                CancellationToken.None
            );

            Assert.Equal("130000", TestDatabase.Text(written.Answer));
            Assert.Null(written.Answer.Connection!.Temporary);
            Assert.Null(client.State.For([new SqlStatement("DELETE FROM t")]).Temporary);
        });

    [Fact]
    public void Objects_outlive_the_stored_tables_that_they_use() => StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync(
                "CREATE TEMP TRIGGER g AFTER INSERT ON r BEGIN SELECT 1; END; CREATE TEMP VIEW w AS SELECT * FROM r",
                "CREATE TEMP TABLE c(p REFERENCES p); CREATE TEMP TABLE p(id PRIMARY KEY); INSERT INTO p VALUES (1)",
                "INSERT INTO c VALUES (1)"
            );

            await new StateClient(client.Database).SucceedAsync("DROP TABLE r");

            Assert.Equal("1", await client.RunAsync("SELECT * FROM c"));
            Assert.Equal("error 787: FOREIGN KEY constraint failed", await client.RunAsync("DELETE FROM p"));
        });

    [Fact]
    public void Pragmas_apply_to_later_writes_of_their_connection_only() =>
        StateClient.Play(Schema, static async client =>
        {
            await client.SucceedAsync(
                "INSERT INTO child VALUES (1), (2)",
                "PRAGMA foreign_keys=OFF",
                "REPLACE INTO t VALUES (1, 0)"
            );
            await new StateClient(client.Database).SucceedAsync("REPLACE INTO t VALUES (2, 0)");
            Assert.Equal("1|0", await client.RunAsync("SELECT * FROM child, pragma_foreign_keys"));

            client.State = new() { Pragmas = PragmaFlags.DeferForeignKeys };
            await client.SucceedAsync("BEGIN", "INSERT INTO child VALUES (9)", "INSERT INTO t VALUES (9, 0)", "COMMIT");
            Assert.Equal(PragmaFlags.None, client.State.Pragmas);

            client.State = new() { Pragmas = PragmaFlags.QueryOnly };
            foreach (
                string sql in (string[])
                    ["DELETE FROM t", "ALTER TABLE t ALTER COLUMN v TO v TEXT", "PRAGMA user_version=1"]
            )
            {
                Assert.Equal("error 8: attempt to write a readonly database", await client.RunAsync(sql));
            }
        });

    [Fact]
    public async Task An_undo_can_reproduce_a_write_that_used_a_state()
    {
        var history = new WriteHistory(new LogIndex(5)) { IsCurrent = true };
        await using ObservedReplay replay = await ObservedReplay.OpenAsync([history]);
        await replay.SwitchAsync(1);
        SqlRequest first = TestDatabase.Request($"{Schema}; CREATE TEMP TABLE ids AS SELECT 1") with
        {
            Connection = ConnectionState.Initial,
        };
        ConnectionState? state = SqlWire.DecodeAnswer(await replay.ExecuteAsync(SqlWire.Encode(first), 2)).Connection;

        SqlRequest second = TestDatabase.Request("DELETE FROM t WHERE id IN ids; INSERT INTO ids VALUES (random())");
        await replay.ExecuteAsync(SqlWire.Encode(second with { Connection = state }), 5);

        Assert.Null(history.Unobserved);
        Assert.True(history.OfWrite("t")!.HasDeletes);
    }

    private static void AssertTooLarge(string result)
    {
        Assert.StartsWith($"error {ResultCode.TemporaryTooLarge}:", result, StringComparison.Ordinal);
        Assert.Contains("drop the table first", result, StringComparison.Ordinal);
    }
}
