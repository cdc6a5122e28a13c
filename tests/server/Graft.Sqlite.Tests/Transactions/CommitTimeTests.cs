#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using System.Globalization;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>The times that writes store follow the commit order, although the nodes' clocks differ.</summary>
[Trait("Tier", "All")]
public sealed class CommitTimeTests
{
    private const string Now = "CAST(round(unixepoch('now', 'subsec') * 1000) AS INTEGER)";
    private const string Stamp = $"INSERT INTO item(body) VALUES ({Now})";
    private const string Touch = $"UPDATE t SET n = {Now}";
    private const int SkewMilliseconds = 4000;

    private static readonly SqlTransactionOptions Deferred = new();

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("c")]
    public void A_client_that_polls_by_time_misses_no_update(string node) =>
        PlaySkewed(
            async (world, at) =>
            {
                var seen = new HashSet<string>(StringComparer.Ordinal);
                string cursor = "0";
                Task writing = AllAsync(4, async worker =>
                {
                    for (int i = 0; i < 3; i++)
                    {
                        await using SqlTransaction transaction = await at(node).BeginAsync(Deferred);
                        await RunAsync(transaction, Read);
                        await world.World.DelayAsync(worker * 3 * Flush);
                        await RunAsync(transaction, Stamp);
                        await transaction.CommitAsync();
                        await WriteAsync(at(node), Stamp);
                    }
                });

                for (bool isLast = false; !isLast; await world.World.DelayAsync(Flush))
                {
                    isLast = writing.IsCompleted;
                    string rows = await QueryAsync(at("a"), $"SELECT * FROM item WHERE body >= {cursor} ORDER BY body");
                    foreach (string row in rows.Split('\n', StringSplitOptions.RemoveEmptyEntries))
                    {
                        seen.Add(row);
                        cursor = row.Split('|')[1];
                    }
                }

                await writing;
                Assert.Equal(24, seen.Count);
                await AssertOrderedAsync(at("a"), 24);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("c")]
    public void Each_call_gets_the_leaders_time_after_the_wait_and_commits_that_time(string node) =>
        PlaySkewed(
            async (world, at) =>
            {
                await using SqlTransaction transaction = await at(node).BeginAsync(Deferred);
                await RunAsync(transaction, Read);
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                Task<string> waiting = RunAsync(transaction, "INSERT INTO item(body) VALUES (uuid7()) RETURNING body");
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                await holder.RollbackAsync();
                string uuid = await waiting;
                AssertRecent(world, Convert.ToInt64(uuid[1..9] + uuid[10..14], 16));

                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                string time = await RunAsync(transaction, $"{Touch} RETURNING n");
                AssertRecent(world, Parse(time));
                string later = await RunAsync(transaction, "SELECT uuid7()");
                AssertRecent(world, Convert.ToInt64(later[1..9] + later[10..14], 16));
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                await transaction.CommitAsync();

                Assert.Equal($"{uuid}|{time}", await QueryAsync(at("c"), "SELECT body, n FROM item, t"));
            }
        );

    [Fact]
    public void A_followers_clock_that_a_read_has_used_affects_only_later_uuids() =>
        Play(
            static async (world, at) =>
            {
                await using SqlTransaction transaction = await at("b").BeginAsync(Deferred);
                string first = await RunAsync(transaction, "SELECT uuid7()");
                AssertRecent(world, Parse(await RunAsync(transaction, $"{Stamp} RETURNING body")));
                string second = await RunAsync(transaction, "SELECT uuid7()");
                await transaction.CommitAsync();
                await WriteAsync(at("a"), Stamp);

                Assert.True(string.CompareOrdinal(first, second) < 0);
                await AssertOrderedAsync(at("a"), 2);
            },
            static world => world.Skews["b"] = TimeSpan.FromSeconds(30)
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Times_do_not_go_back_under_a_new_leader_whose_clock_is_behind(bool readsFirst) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                await world.World.DelayAsync(TimeSpan.FromSeconds(2));
                string time = readsFirst ? await RunAsync(holder, $"SELECT {Now}") : Now;
                await RunAsync(holder, $"INSERT INTO item(body) VALUES ({time})");
                await DeposeAsync(at("a"));
                await holder.CommitAsync();

                foreach (string node in world.Nodes.Keys)
                {
                    await WriteAsync(at(node), Stamp);
                    await using SqlTransaction next = await at(node).BeginAsync(Locking);
                    await RunAsync(next, Stamp);
                    await next.CommitAsync();
                }

                await AssertOrderedAsync(at("a"), 7);
            },
            static world => world.Skews["b"] = world.Skews["c"] = TimeSpan.FromMilliseconds(-SkewMilliseconds)
        );

    [Theory]
    [InlineData("a", Touch, Stamp, null, true)]
    [InlineData("a", Touch, Stamp, Add, true)]
    [InlineData("b", "UPDATE t SET n = uuid7()", Stamp, Add, true)]
    [InlineData("a", $"SELECT {Now}; {Add}", Stamp, Touch, false)]
    [InlineData("b", $"SELECT {Now}; {Add}", Stamp, null, false)]
    [InlineData("a", Touch, $"SELECT {Now}; INSERT INTO item(body) VALUES (1)", null, false)]
    [InlineData("a", Touch, $"DELETE FROM item WHERE id < {Now}", Add, false)]
    public void After_a_lost_lock_only_a_write_with_an_overtaken_time_is_a_conflict(
        string node,
        string own,
        string other,
        string? next,
        bool conflicts
    ) =>
        PlaySkewed(
            async (_, at) =>
            {
                await using SqlTransaction holder = await at(node).BeginAsync(Locking);
                await RunAsync(holder, own);
                await at("a").ExecuteAsync(TestDatabase.Request(other), new WriteOptions { Timeout = 3 * Limit });
                Assert.Equal(1, StatusOf(at("a")).Yields);

                Task last = next is null ? holder.CommitAsync().AsTask() : RunAsync(holder, next);

                if (conflicts)
                {
                    Exception conflict = await Assert.ThrowsAsync<TransactionConflictException>(() => last);
                    Assert.Contains("call 1 of 1 used the current time", conflict.Message, StringComparison.Ordinal);
                }
                else
                {
                    await last;
                    await (next is null ? Task.CompletedTask : holder.CommitAsync().AsTask());
                }

                Assert.Equal(conflicts, await QueryAsync(at("a"), Read) == "0");
            }
        );

    [Fact]
    public void An_optimistic_transaction_keeps_its_nodes_time_and_does_not_move_that_of_others() =>
        PlaySkewed(
            static async (world, at) =>
            {
                await using SqlTransaction early = await at("a").BeginAsync(Optimistic);
                await RunAsync(early, Touch);
                await using SqlTransaction ahead = await at("b").BeginAsync(Optimistic);
                AssertRecent(world, Parse(await RunAsync(ahead, $"{Stamp} RETURNING body")) - SkewMilliseconds);
                await ahead.CommitAsync();
                await early.CommitAsync();
                await WriteAsync(at("a"), Touch);

                AssertRecent(world, Parse(await QueryAsync(at("a"), Read)));
            }
        );

    [Theory]
    [InlineData("b")]
    [InlineData("c")]
    public void A_request_that_runs_as_a_transaction_gets_a_time_in_commit_order(string node) =>
        PlaySkewed(
            async (_, at) =>
            {
                await using SqlTransaction request = await at(node)
                    .BeginAsync(Optimistic with { IsSingleRequest = true });
                await RunAsync(request, $"INSERT INTO item VALUES (2, {Now})");
                await WriteAsync(at("a"), $"INSERT INTO item VALUES (1, {Now})");
                await request.CommitAsync();
                await WriteAsync(at("a"), Stamp);

                await AssertOrderedAsync(at("a"), 3);
            }
        );

    [Fact]
    public void A_holder_follows_a_corrected_clock_without_a_conflict()
    {
        SkewedTime? clock = null;
        Play(
            async (world, at) =>
            {
                await WriteAsync(at("a"), Stamp);
                await world.World.DelayAsync(Limit);
                clock!.Skew = TimeSpan.Zero;

                // The leader trusts its clock once it has seen the other voters' clocks change too.
                await world.World.DelayAsync(Limit);

                await using SqlTransaction holder = await at("b").BeginAsync(Locking);
                await RunAsync(holder, Touch);
                await holder.CommitAsync();

                AssertRecent(world, Parse(await QueryAsync(at("a"), Read)));
            },
            world => world.Clock = time => clock ??= new SkewedTime(time, TimeSpan.FromHours(1))
        );
    }

    [Fact]
    public async Task Under_rule_set_6_a_transaction_has_one_time_and_the_database_stores_none()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.Sixth,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(n); INSERT INTO t VALUES (0)");
        using TestTransaction old = await TestTransaction.BeginAsync(database, rules: RuleSets.Sixth);
        using TestTransaction newer = await TestTransaction.BeginAsync(database);
        string began = old.Execute($"SELECT {Now}");
        byte[] call = SqlCommandCodec.EncodeCall(TestDatabase.Request(Touch));
        old.Run.Call(call, pieces: null, new CallTime(Parse(began) + 1, TimeOrder.Required));
        newer.Run.Call(call);
        await database.ExecuteAsync(Touch);

        Assert.Equal("", await old.CommitAsync());
        Assert.Contains("Expected the flags of a transaction", await newer.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal(began, await database.RowsAsync("SELECT n FROM t"));
        Assert.Equal(-1, (await database.FileAsync()).AsSpan().IndexOf("latest time"u8));
    }

    private static void PlaySkewed(Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story) =>
        Play(story, static world =>
            (world.Skews["b"], world.Skews["c"]) = (
                TimeSpan.FromMilliseconds(SkewMilliseconds),
                TimeSpan.FromMilliseconds(-SkewMilliseconds)
            )
        );

    private static long Parse(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static void AssertRecent(MemoryCluster world, long time) =>
        Assert.InRange(world.World.Time.GetUtcNow().ToUnixTimeMilliseconds() - time, 0, 200);

    private static async Task AssertOrderedAsync(SqliteDatabase node, int count)
    {
        long[] times = [.. (await QueryAsync(node, "SELECT body FROM item ORDER BY id")).Split('\n').Select(Parse)];
        Assert.Equal(count, times.Length);
        Assert.Equal(times.Order(), times);
    }
}
