#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>What the holder of the write lock and its neighbors observe.</summary>
[Trait("Tier", "All")]
public sealed class HolderTests
{
    private const string Insert = "INSERT INTO item(body) VALUES (1) RETURNING id";

    private static readonly SqlTransactionOptions Deferred = new();

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_deferred_transaction_that_is_always_queued_behind_its_rival_does_not_starve(string node) =>
        Play(
            async (world, at) =>
            {
                await LoseFiveTimesAsync(at("a"), at(node));

                // Readers with the same first statement don't use up the writer's turn.
                for (int i = 0; i < 3; i++)
                {
                    await using SqlTransaction reader = await at(node).BeginAsync(Deferred);
                    await RunAsync(reader, "SELECT 0");
                }

                SqlTransaction rival = await at("a").BeginAsync(Locking);
                Task retry = RetryAsync();
                await world.World.DelayAsync(5 * Flush);
                await IncrementAsync(rival);
                await retry;

                Assert.Equal("7", await QueryAsync(at("a"), Read));

                async Task RetryAsync()
                {
                    SqlTransaction transaction = await at(node).BeginAsync(Deferred);
                    await RunAsync(transaction, "SELECT 6");
                    await IncrementAsync(transaction);
                }
            }
        );

    [Theory]
    [InlineData("a", 3, 0)]
    [InlineData("b", 3, 0)]
    [InlineData("a", 0, 3)]
    [InlineData("b", 0, 3)]
    public void A_deferred_transaction_does_not_starve_if_it_or_its_rival_is_slow(string node, int hold, int pause) =>
        Play(
            async (world, at) =>
            {
                int conflicts = 0;
                while (!await TryAsync())
                {
                    Assert.InRange(++conflicts, 1, 8);
                }

                Assert.Equal($"{(2 * conflicts) + 3}", await QueryAsync(at("a"), Read));

                // One rival precedes the transaction's first read, and another one tries to precede its first write.
                async Task<bool> TryAsync()
                {
                    Task ahead = IncrementLaterAsync(await at("a").BeginAsync(Locking));
                    await using SqlTransaction deferred = await at(node).BeginAsync(Deferred);
                    await RunAsync(deferred, Read);
                    Task behind = WriteAsync(at("a"), Add);
                    await world.World.DelayAsync(TimeSpan.FromSeconds(pause) + Flush);
                    Exception? failure = await Record.ExceptionAsync(() => IncrementAsync(deferred));
                    Assert.True(failure is null or TransactionConflictException, failure?.Message);
                    await ahead;
                    await behind;
                    return failure is null;
                }

                async Task IncrementLaterAsync(SqlTransaction rival)
                {
                    await world.World.DelayAsync(TimeSpan.FromSeconds(hold));
                    await IncrementAsync(rival);
                }
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_reader_that_is_mistaken_for_a_starving_writer_waits_and_blocks_only_briefly(string node) =>
        Play(
            async (world, at) =>
            {
                TimeSpan brief = ConflictHistory.EarlyTime + (10 * Flush);
                await LoseFiveTimesAsync(at("a"), at(node));

                SqlTransaction holder = await at("a").BeginAsync(Locking);
                await using SqlTransaction waiting = await at(node).BeginAsync(Deferred);
                await AssertWithinAsync(brief, RunAsync(waiting, "SELECT 0"));
                await IncrementAsync(holder);

                SqlTransaction holding = await at(node).BeginAsync(Deferred);
                await RunAsync(holding, "SELECT 0");
                await AssertWithinAsync(brief, WriteAsync(at("a"), Insert));
                await IncrementAsync(holding);

                // After a write, the early lock is an ordinary one.
                SqlTransaction writer = await at(node).BeginAsync(Deferred);
                await RunAsync(writer, "SELECT 0");
                await RunAsync(writer, Insert);
                Task blocked = WriteAsync(at("a"), Insert);
                await world.World.DelayAsync(brief);
                Assert.False(blocked.IsCompleted);
                await writer.CommitAsync();
                await blocked;

                await world.World.DelayAsync(TimeSpan.FromSeconds(3));
                holder = await at("a").BeginAsync(Locking);
                await using SqlTransaction later = await at(node).BeginAsync(Deferred);
                await AssertWithinAsync(Flush, RunAsync(later, "SELECT 0"));
                await IncrementAsync(holder);
                Assert.Equal("8", await QueryAsync(at("a"), Read));
                Assert.Equal(0, StatusOf(at("a")).Yields);

                async Task AssertWithinAsync(TimeSpan limit, Task task)
                {
                    await world.World.DelayAsync(limit);
                    Assert.True(task.IsCompletedSuccessfully);
                }
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_first_write_that_times_out_has_no_effect_and_can_be_repeated(string node) =>
        Play(
            async (_, at) =>
            {
                SqlTransaction deferred = await at(node).BeginAsync(Deferred with { LockTimeout = Limit / 5 });
                await RunAsync(deferred, Read);
                SqlTransaction holder = await at("a").BeginAsync(Locking);

                TransactionRefusedException busy = await Assert.ThrowsAsync<TransactionRefusedException>(() =>
                    RunAsync(deferred, Add)
                );

                Assert.Equal((ResultCode.Busy, "0"), (busy.Failure.Code, await RunAsync(deferred, Read)));
                await RunAsync(holder, Insert);
                await holder.CommitAsync();
                await IncrementAsync(deferred);
                Assert.Equal("1", await QueryAsync(at("a"), Read));
            }
        );

    [Theory]
    [InlineData("a", true)]
    [InlineData("a", false)]
    [InlineData("b", true)]
    [InlineData("b", false)]
    public void Reads_on_any_node_see_the_writes_before_the_grant(string node, bool usesLease) =>
        Play(
            async (_, at) =>
            {
                ReadConsistency level = usesLease ? ReadConsistency.Lease : ReadConsistency.Linearizable;

                await AllAsync(12, async _ =>
                {
                    SqlTransaction holder = await at("a").BeginAsync(Locking);
                    SqlRead read = await at(node).QueryAsync(new SqlQuery([new SqlStatement(Read)]), level);
                    await RunAsync(holder, $"UPDATE t SET n = {TestDatabase.Text(read.Answer)} + 1");
                    await holder.CommitAsync();
                });

                Assert.Equal(("12", 0L), (await QueryAsync(at("a"), Read), StatusOf(at("a")).Yields));
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void Ten_frozen_holders_cost_less_than_three_limits_and_a_commit_restores_the_limit(string node) =>
        Play(
            async (world, at) =>
            {
                TimeSpan began = world.World.Time.Elapsed;
                Task frozen = AllAsync(10, async _ => await RunAsync(await at(node).BeginAsync(Locking), Add));
                await world.World.DelayAsync(5 * Flush);

                SqlTransaction healthy = await at("a").BeginAsync(Locking);

                Assert.InRange(world.World.Time.Elapsed - began, Limit, 3 * Limit);
                Task slow = AllAsync(2, async _ =>
                {
                    SqlTransaction holder = await at("a").BeginAsync(Locking);
                    await world.World.DelayAsync(Limit - Flush);
                    await IncrementAsync(holder);
                });
                await world.World.DelayAsync(Flush);
                await IncrementAsync(healthy);
                await slow;
                await frozen;
                Assert.Equal(10, StatusOf(at("a")).Yields);
            }
        );

    [Fact]
    public void Commands_that_bypass_the_lock_neither_wait_for_the_holder_nor_abort_it() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                Task writing = WriteAsync(at("a"), Insert);

                for (int i = 1; i <= 5; i++)
                {
                    Assert.Equal($"{i}", await RunAsync(holder, Insert));
                    await at("a").SetClusterSettingAsync(ClusterSetting.WriteLock, i * Limit);
                    var webhook = new Webhook($"hook{i}", $"{i}", "http://localhost", [], "secret");
                    byte[] command = WebhookCodec.Encode(new WebhookChange.Put(webhook));
                    WriteResult saved = await at("a").Group.WriteAsync(command, default, CancellationToken.None);
                    Assert.Null(SqlWire.DecodeAnswer(saved.Answer).FirstFailure);
                    Assert.Equal("0", await QueryAsync(at("b"), "SELECT count(*) FROM item"));
                }

                await holder.CommitAsync();
                await writing;
                Assert.Equal("6|6", await QueryAsync(at("b"), "SELECT count(*), max(id) FROM item"));
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_holder_and_an_optimistic_transaction_avoid_each_others_rowids(bool isHolderFirst) =>
        Play(
            async (_, at) =>
            {
                SqlTransaction optimistic = await at("a").BeginAsync(Optimistic);
                SqlTransaction holder = await at("a").BeginAsync(Locking);

                Assert.Equal("1", await RunAsync(isHolderFirst ? holder : optimistic, Insert));
                Assert.Equal("2", await RunAsync(isHolderFirst ? optimistic : holder, Insert));

                await holder.CommitAsync();
                await optimistic.CommitAsync();
            }
        );

    [Fact]
    public void A_first_write_runs_once_if_the_lock_is_turned_off_meanwhile() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction deferred = await at("a").BeginAsync(Deferred);
                int reads = 0;
                at("a").Machine.Transactions.LockLimit = () => reads++ == 0 ? Limit : TimeSpan.Zero;

                await RunAsync(deferred, Add);
                await deferred.CommitAsync();

                Assert.Equal("1", await QueryAsync(at("a"), Read));
            }
        );

    [Theory]
    [InlineData("a", true)]
    [InlineData("a", false)]
    [InlineData("b", true)]
    [InlineData("b", false)]
    public void A_slow_holder_that_continues_restores_the_limit(string node, bool writesAgain) =>
        Play(
            async (world, at) =>
            {
                await at(node).BeginAsync(Locking);

                await AllAsync(6, async _ =>
                {
                    SqlTransaction slow = await at(node).BeginAsync(Locking, 6 * Limit);
                    await RunAsync(slow, Add);
                    await world.World.DelayAsync(Limit / 5);
                    if (writesAgain)
                    {
                        await RunAsync(slow, Add);
                    }

                    await slow.CommitAsync();
                });

                Assert.Equal(2, StatusOf(at("a")).Yields);
            }
        );

    [Fact]
    public void A_holder_that_only_reads_restores_the_limit() =>
        Play(
            static async (world, at) =>
            {
                await at("a").BeginAsync(Locking);

                int grants = 0;
                await AllAsync(3, async _ =>
                {
                    SqlTransaction reader = await at("a").BeginAsync(Locking);
                    await world.World.DelayAsync(grants++ == 0 ? Flush : Limit / 5);
                    await reader.CommitAsync();
                });

                Assert.Equal(1, StatusOf(at("a")).Yields);
            }
        );

    [Fact]
    public void All_rowids_of_a_holder_are_avoided_while_its_result_waits() =>
        Play(
            static async (world, at) =>
            {
                const string Scattered =
                    "WITH RECURSIVE c(i) AS (SELECT 2 UNION ALL SELECT i + 2 FROM c LIMIT 300) "
                    + "INSERT INTO item SELECT i, n FROM c, t RETURNING body";
                SqlTransaction optimistic = await at("a").BeginAsync(Optimistic);
                (SqlTransaction holder, Task writing) = await BeginBehindAsync(world, at("a"), Add);
                Task inserting = RunAsync(holder, Scattered);
                await world.World.DelayAsync(Flush / 10);

                Assert.Equal("601", await RunAsync(optimistic, Insert));

                Assert.False(inserting.IsCompleted);
                await inserting;
                await writing;
            }
        );

    [Fact]
    public void A_statement_that_is_fast_only_after_a_write_in_flight_waits_for_it() =>
        Play(
            static async (world, at) =>
            {
                const string SlowUntilAdded =
                    "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c, t WHERE n = 0 AND i < 200000) "
                    + "INSERT INTO item(body) SELECT min(i) FROM c";
                (SqlTransaction holder, Task writing) = await BeginBehindAsync(world, at("a"), Add);
                TimeSpan began = world.World.Time.Elapsed;

                await RunAsync(holder, SlowUntilAdded);

                Assert.InRange(world.World.Time.Elapsed - began, Flush / 2, 3 * Flush);
                await IncrementAsync(holder);
                await writing;
                Assert.Equal("2", await QueryAsync(at("b"), "SELECT count(*) FROM item"));
            }
        );

    [Fact]
    public void The_wait_of_a_first_write_does_not_count_toward_the_lifetime() =>
        Play(
            static async (world, at) =>
            {
                await at("a").BeginAsync(Locking);
                SqlTransaction deferred = await at("a").BeginAsync(Deferred with { LifeMax = 2 * Limit });
                await RunAsync(deferred, Add);

                await world.World.DelayAsync(1.5 * Limit);
                Assert.Equal("1", await RunAsync(deferred, Read));

                await world.World.DelayAsync(Limit);
                await Assert.ThrowsAsync<TransactionRefusedException>(() => RunAsync(deferred, Read));
            }
        );

    [Fact]
    public void Deferred_transactions_leave_room_for_holders() =>
        Play(
            static async (_, at) =>
            {
                SqlTransactionOptions options = Deferred with { Asker = ("app", "host") };
                await AllAsync(TransactionManager.OpenMax / 2, async _ => await at("a").BeginAsync(options));

                await AllAsync(30, async _ =>
                {
                    SqlTransaction holder = await at("a").BeginAsync(options with { TakesWriteLock = true });
                    await RunAsync(holder, Add);
                    await holder.CommitAsync();
                });

                await Assert.ThrowsAsync<OverloadedException>(async () => await at("a").BeginAsync(options));
            }
        );

    [Fact]
    public void A_foreign_key_violation_can_be_repaired_after_the_lock_is_lost() =>
        Play(
            static async (_, at) =>
            {
                await WriteAsync(at("a"), "CREATE TABLE child(parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)");
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                await RunAsync(holder, "INSERT INTO child VALUES (2)");
                await WriteAsync(at("a"), Add);

                TransactionRefusedException refusal = await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
                    await holder.CommitAsync()
                );

                Assert.Equal(ResultCode.Constraint, ResultCode.Primary(refusal.Failure.Code));
                await RunAsync(holder, "INSERT INTO t VALUES (2, 0)");
                await holder.CommitAsync();
                Assert.Equal("2", await QueryAsync(at("b"), "SELECT * FROM child"));
            }
        );

    [Fact]
    public void The_first_statement_can_ask_for_more_time() =>
        Play(
            static async (_, at) =>
            {
                await at("a").SetClusterSettingAsync(ClusterSetting.WriteTimeLimit, Limit);
                SqlTransactionOptions ofConnection = Locking with { StepBudget = SqlRequest.StepBudgetMax };
                SqlTransaction holder = await at("a").BeginAsync(ofConnection);

                await holder.ExecuteAsync(TestDatabase.Request(Add) with { TimeLimit = 3 * Limit });

                Assert.Equal(3 * Limit, at("a").Machine.Transactions.Find(holder.Id)!.Runner.TimeLimit);
            }
        );

    [Fact]
    public void A_holder_has_only_its_own_permissions_and_leaves_none_behind() =>
        Play(
            static async (_, at) =>
            {
                AccountRights rights = AccountRights
                    .None.Change("read:t", isGranted: true)!
                    .Change("write:t", isGranted: true)!;
                await at("a").Group.WriteAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", rights, null)));
                SqlTransactionOptions restricted = Locking with { User = "ada" };
                await WriteAsync(at("a"), Insert);

                SqlTransaction holder = await at("a").BeginAsync(restricted);
                SqlAnswer denied = await holder.ExecuteAsync(TestDatabase.Request(Insert));
                await holder.RollbackAsync();
                await WriteAsync(at("a"), Insert);
                holder = await at("a").BeginAsync(restricted);
                await RunAsync(holder, Add);
                await holder.CommitAsync();

                Assert.Contains("lacks the permission", denied.FirstFailure?.Message, StringComparison.Ordinal);
                Assert.Equal("1", await QueryAsync(at("b"), Read));
            }
        );

    // Each attempt has its own savepoint name and literal, as in an ORM.
    private static async Task LoseFiveTimesAsync(SqliteDatabase leader, SqliteDatabase node)
    {
        for (int i = 1; i <= 5; i++)
        {
            await using SqlTransaction loser = await node.BeginAsync(Deferred);
            await RunAsync(loser, $"SAVEPOINT s{i}");
            await RunAsync(loser, $"SELECT {i}");
            await RunAsync(loser, Read);
            await IncrementAsync(await leader.BeginAsync(Locking));
            await Assert.ThrowsAsync<TransactionConflictException>(() => IncrementAsync(loser));
        }
    }
}
