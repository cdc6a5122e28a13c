#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Client;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>The write lock in a cluster of the leader "a" and the followers "b" and "c".</summary>
[Trait("Tier", "All")]
public sealed class WriteLockTests
{
    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("abc")]
    public void Concurrent_transactions_all_commit_beside_ordinary_writes(string nodes) =>
        Play(
            async (world, at) =>
            {
                TimeSpan began = world.World.Time.Elapsed;

                await AllAsync(100, async i =>
                {
                    SqliteDatabase node = at(nodes.Substring(i % nodes.Length, 1));
                    await IncrementAsync(await node.BeginAsync(Locking));
                    await WriteAsync(node, $"{Add}; INSERT INTO item(body) VALUES (0)");
                });

                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, 400 * Flush);
                Assert.Equal("200", await QueryAsync(at("a"), Read));
                Assert.Equal(100, StatusOf(at("a")).Grants);
            }
        );

    [Fact]
    public void Independent_transactions_share_round_trips_and_their_rollbacks_leave_no_trace() =>
        Play(
            static async (world, at) =>
            {
                await at("a").SetChangeRetentionAsync(ChangeRetention.Default);
                TimeSpan began = world.World.Time.Elapsed;

                await AllAsync(30, async i =>
                {
                    await using SqlTransaction transaction = await at("a").BeginAsync(Locking);
                    await RunAsync(transaction, Add);
                    await RunAsync(transaction, "INSERT INTO item(body) VALUES (zeroblob(5000))");
                    if (i % 3 != 0)
                    {
                        await transaction.CommitAsync();
                    }
                });

                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, 6 * Flush);
                Assert.Equal("20", await QueryAsync(at("b"), Read));
                Assert.Equal("20", await QueryAsync(at("b"), "SELECT count(*) FROM item"));
                Assert.Equal("'ok'", await QueryAsync(at("b"), "PRAGMA integrity_check"));
            }
        );

    [Theory]
    [InlineData(Add, Read, "1")]
    [InlineData("CREATE TABLE u AS SELECT 7", "SELECT * FROM u", "7")]
    [InlineData("DELETE FROM t", "INSERT OR ROLLBACK INTO t VALUES (1, 5) RETURNING n", "5")]
    [InlineData("VACUUM", Read, "0")]
    public void A_holder_sees_the_writes_that_were_in_flight_at_the_grant(string write, string sql, string expected) =>
        Play(
            async (world, at) =>
            {
                (SqlTransaction second, Task writing) = await BeginBehindAsync(world, at("a"), write);

                // The write and the grant can complete at the same instant, and their callers resume in any order.
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(1));
                Assert.Equal(write == "VACUUM", writing.IsCompleted);
                string row = await RunAsync(second, "INSERT INTO item(body) VALUES (random()) RETURNING *");
                Assert.Equal(expected, await RunAsync(second, sql));
                await second.CommitAsync();

                await writing;
                Assert.Equal(row, await QueryAsync(at("b"), "SELECT * FROM item"));
            }
        );

    [Fact]
    public void A_holder_never_sees_a_write_that_is_lost_with_the_leadership() =>
        Play(
            static async (world, at) =>
            {
                await IncrementAsync(await at("a").BeginAsync(Locking));
                SqlTransaction first = await at("a").BeginAsync(Locking);
                Task<SqlTransaction> waiting = at("a").BeginAsync(Locking).AsTask();
                await world.World.DelayAsync(Flush);
                world.Silence("a");

                Task lost = IncrementAsync(first);

                Assert.Equal("1", await RunAsync(await waiting, Read));
                await Assert.ThrowsAsync<UnknownOutcomeException>(() => lost);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_background_command_times_out_instead_of_taking_the_lock(string node) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                byte[] command = [SqlFormat.Version, (byte)SqlCommandKind.ExpireChanges];
                var options = new WriteOptions { Timeout = 1.5 * Limit };

                await Assert.ThrowsAnyAsync<GraftException>(() => at(node).Group.WriteAsync(command, options).AsTask());
                await world.World.DelayAsync(1.5 * Limit);

                Assert.Equal(0, StatusOf(at("a")).Yields);
                await IncrementAsync(holder);
            }
        );

    [Fact]
    public void Discarding_an_upload_is_background_work_but_sending_one_is_not()
    {
        Assert.True(LockUses.IsBackground(CommandParts.EncodeDiscard(new(7))));
        Assert.False(LockUses.IsBackground(CommandParts.EncodePart(new(7), 0, [1])));
        Assert.False(LockUses.IsBackground(CommandParts.EncodeDiscard(new(7)).AsMemory(0, 2)));
    }

    [Fact]
    public void Grants_are_in_order_and_a_write_waits_for_one_holder() =>
        Play(
            static async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                Task waiters = AllAsync(6, async i =>
                {
                    await world.World.DelayAsync(i * Flush);
                    SqlTransaction transaction = await at(i % 2 == 0 ? "b" : "a").BeginAsync(Locking);
                    await RunAsync(transaction, $"INSERT INTO item(body) VALUES ({i})");
                    await transaction.CommitAsync();
                });
                await world.World.DelayAsync(Limit / 2);
                Task writing = WriteAsync(at("c"), "INSERT INTO item(body) VALUES ('write')");
                await world.World.DelayAsync(10 * Flush);
                Assert.Equal((6, 1), (StatusOf(at("a")).Waiters, StatusOf(at("a")).HeldWrites));

                await holder.RollbackAsync();
                await waiters;
                await writing;

                string order = await QueryAsync(at("a"), "SELECT group_concat(body) FROM item");
                Assert.Contains("write,0,1,2,3,4,5", order, StringComparison.Ordinal);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_holder_yields_after_keeping_others_waiting_for_the_limit(string node) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await BeginRemoteAsync(at(node), Limit);
                await RunAsync(holder, Read);
                await world.World.DelayAsync(2 * Limit);
                TimeSpan began = world.World.Time.Elapsed;

                await WriteAsync(at("a"), Add);

                Assert.InRange(world.World.Time.Elapsed - began, Limit, Limit + (5 * Flush));
                Assert.Equal(1, StatusOf(at("a")).Yields);
                Assert.Equal("0", await RunAsync(holder, Read));
                Exception conflict = await Assert.ThrowsAsync<TransactionConflictException>(() =>
                    RunAsync(holder, Add)
                );
                Assert.Contains("because it kept other writers waiting", conflict.Message, StringComparison.Ordinal);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_holder_keeps_the_lock_until_it_has_been_idle_for_the_limit(string node) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await BeginRemoteAsync(at(node), Limit);
                await RunAsync(holder, Read);
                Task<SqlTransaction> waiting = at("c").BeginAsync(Locking).AsTask();

                for (int i = 0; i < 4; i++)
                {
                    await world.World.DelayAsync(Limit - (7 * Flush));
                    await RunAsync(holder, Read);
                }

                TimeSpan began = world.World.Time.Elapsed;
                await waiting;
                Assert.InRange(world.World.Time.Elapsed - began, Limit - Flush, Limit + (3 * Flush));
            }
        );

    [Fact]
    public void A_holder_that_reads_a_large_result_is_not_idle() =>
        Play(
            static async (world, at) =>
            {
                const string Large = "SELECT zeroblob(1000000) FROM json_each('[1,2,3]')";
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                Task<SqlTransaction> waiting = at("c").BeginAsync(Locking).AsTask();

                await foreach (SqlAnswer piece in (await holder.StreamAsync(TestDatabase.Request(Large))).Pieces)
                {
                    Assert.Null(piece.FirstFailure);
                    await world.World.DelayAsync(Limit - Flush);
                }

                Assert.False(waiting.IsCompleted);
                await IncrementAsync(holder);
                await IncrementAsync(await waiting);
            }
        );

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", false)]
    [InlineData("a", true)]
    [InlineData("b", true)]
    public void A_writer_takes_a_lost_lock_again_at_its_next_statement(string node, bool changesLeader) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await BeginRemoteAsync(at(node), Limit);
                await RunAsync(holder, "INSERT INTO item(body) VALUES (random()) RETURNING *");
                if (changesLeader)
                {
                    await DeposeAsync(at("a"));
                }

                await WriteAsync(at("c"), Add);

                Assert.Equal("1", await RunAsync(holder, Read));
                Task writing = WriteAsync(at("c"), Add);
                await world.World.DelayAsync(Limit / 2);
                await IncrementAsync(holder);
                await writing;
                Assert.Equal("3", await QueryAsync(at("a"), Read));
                Assert.Equal("2", await QueryAsync(at("a"), "SELECT count(*) FROM item"));
            }
        );

    [Fact]
    public void A_writer_that_cannot_take_the_lock_again_is_rolled_back() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction stalled = await BeginRemoteAsync(at("a"), Limit / 10);
                await RunAsync(stalled, Add);
                SqlTransaction next = await at("b").BeginAsync(Locking);

                await Assert.ThrowsAsync<TransactionConflictException>(() => RunAsync(stalled, Add));

                Assert.False(stalled.IsOpen);
                await IncrementAsync(next);
                Assert.Equal("1", await QueryAsync(at("a"), Read));
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_stalled_holder_whose_rowids_were_overtaken_has_a_conflict(string node) =>
        Play(
            async (_, at) =>
            {
                SqlTransaction stalled = await at(node).BeginAsync(Locking);
                await RunAsync(stalled, "INSERT INTO item(body) VALUES (1), (2) RETURNING id");

                for (int i = 0; i < 9; i++)
                {
                    await IncrementAsync(await at("cba".Substring(i % 3, 1)).BeginAsync(Locking));
                }

                await Assert.ThrowsAsync<TransactionConflictException>(async () => await stalled.CommitAsync());
                Assert.Equal("9|9", await QueryAsync(at("a"), "SELECT count(*), max(id) FROM item"));
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void Waiters_have_their_own_limit_and_leave_room_for_other_transactions(string node) =>
        Play(
            async (world, at) =>
            {
                SqlTransactionOptions options = Locking with { Asker = ("app", "host") };
                SqlTransaction holder = await at(node).BeginAsync(options);

                Task waiters = AllAsync(600, async _ => await (await at(node).BeginAsync(options)).RollbackAsync());
                await world.World.DelayAsync(5 * Flush);

                await Assert.ThrowsAsync<OverloadedException>(async () => await at(node).BeginAsync(options));
                await using SqlTransaction reader = await at(node).BeginAsync(options with { IsReadOnly = true });
                await IncrementAsync(holder);
                await waiters;
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void The_time_in_which_a_holders_call_runs_does_not_count(string node) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction holder = await at(node).BeginAsync(Locking);
                Task<SqlTransaction> waiting = at("c").BeginAsync(Locking).AsTask();

                at(node).Machine.Transactions.Find(holder.Id)!.WriteLock!.SetBusy(true);
                await world.World.DelayAsync(3 * Limit);

                Assert.False(waiting.IsCompleted);
                await IncrementAsync(holder);
                await IncrementAsync(await waiting);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_wait_that_times_out_has_done_nothing_and_can_be_repeated(string node) =>
        Play(
            async (_, at) =>
            {
                TimeSpan timeout = Limit / 5;
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                SqlTransaction waiter = await BeginRemoteAsync(at(node), timeout);

                TransactionRefusedException busy = await Assert.ThrowsAsync<TransactionRefusedException>(() =>
                    RunAsync(waiter, Add)
                );
                await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
                    await at(node).BeginAsync(Locking, timeout)
                );
                RejectedException held = await Assert.ThrowsAsync<RejectedException>(async () =>
                    await at("a").ExecuteAsync(TestDatabase.Request(Add), new WriteOptions { Timeout = timeout })
                );

                Assert.Equal((ResultCode.Busy, 0), (busy.Failure.Code, StatusOf(at("a")).Waiters));
                Assert.Contains("write lock", held.Message, StringComparison.Ordinal);
                await IncrementAsync(holder);
                await IncrementAsync(waiter);
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void Waiters_ask_the_next_leader_and_the_holder_loses_the_lock() =>
        Play(
            static async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                Task waiters = AllAsync(6, async i =>
                    await IncrementAsync(await at("abc".Substring(i % 3, 1)).BeginAsync(Locking))
                );
                Task writing = WriteAsync(at("a"), Add);
                await world.World.DelayAsync(Flush);
                TimeSpan began = world.World.Time.Elapsed;

                await DeposeAsync(at("a"));
                await waiters;
                await writing;

                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Limit / 2);
                await AssertConflictAsync(holder, "because the leader changed");
                Assert.Equal("7", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void A_commit_keeps_its_place_during_a_leadership_transfer_that_fails() =>
        Play(
            static async (world, at) =>
            {
                GraftGroup group = at("a").Group;
                SqlTransaction holder = await SqlTransaction.BeginAsync(
                    (query, level, cancellation) => group.QueryAsync(query, level, Limit, cancellation),
                    async (command, cancellation) =>
                    {
                        // The transfer begins while the commit is on its way from a client to the leader.
                        world.Silence("b");
                        at("a").Machine.Remote.Drain.Timeout = TimeSpan.Zero;
                        Task transfer = group.TransferLeadershipAsync(world.Nodes["b"].Id, default, cancellation);
                        await world.World.DelayAsync(Flush);
                        var direct = new WriteOptions { IsLocalOnly = true };
                        Task<WriteResult> commit = group.WriteAsync(command, direct, cancellation).AsTask();
                        Assert.False(transfer.IsCompleted);
                        await WriteAsync(at("a"), "UPDATE t SET n = n * 10");
                        await transfer;
                        return await commit;
                    },
                    Locking
                );
                await RunAsync(holder, Add);

                await holder.CommitAsync();

                Assert.Equal("10", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void The_previous_leaders_holder_has_a_conflict_if_a_waiter_takes_its_rowid() =>
        Play(
            static async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                await RunAsync(holder, "REPLACE INTO item(body) VALUES (2)");
                Task<SqlTransaction> waiting = at("b").BeginAsync(Locking).AsTask();
                await world.World.DelayAsync(Flush);

                await DeposeAsync(at("a"));
                await IncrementAsync(await waiting);

                await Assert.ThrowsAsync<TransactionConflictException>(async () => await holder.CommitAsync());
                Assert.Equal("1|1", await QueryAsync(at("a"), "SELECT * FROM item"));
            }
        );

    [Fact]
    public void A_follower_that_vanishes_costs_the_limit_only_once() =>
        Play(
            static async (world, at) =>
            {
                await at("b").BeginAsync(Locking);
                Task waiters = AllAsync(5, _ =>
                    Assert.ThrowsAsync<ReadFailedException>(async () => await at("b").BeginAsync(Locking))
                );
                await world.World.DelayAsync(Limit / 2);
                TimeSpan began = world.World.Time.Elapsed;

                world.Silence("b");
                await IncrementAsync(await at("a").BeginAsync(Locking));

                Assert.InRange(world.World.Time.Elapsed - began, TimeSpan.Zero, Limit + (5 * Flush));
                await waiters;
            }
        );

    [Fact]
    public void A_commit_that_is_sent_in_parts_keeps_the_lock_until_its_end() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction holder = await at("b").BeginAsync(Locking);
                Task writing = WriteAsync(at("a"), Add);

                await RunAsync(holder, $"INSERT INTO item(body) VALUES ('{new string('x', 700_000)}')");
                await IncrementAsync(holder);

                await writing;
                Assert.Equal(("2", 0L), (await QueryAsync(at("a"), Read), StatusOf(at("a")).Yields));
            }
        );

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", false)]
    [InlineData("a", true)]
    [InlineData("b", true)]
    public void By_default_the_first_write_takes_the_lock(string node, bool isRemote) =>
        Play(
            async (world, at) =>
            {
                SqlTransaction transaction = await BeginAsync(null);
                await RunAsync(transaction, Read);
                await WriteAsync(at("c"), "INSERT INTO item(body) VALUES ('before')");

                await RunAsync(transaction, "INSERT INTO item(body) VALUES ('own')");
                Task later = WriteAsync(at("c"), "INSERT INTO item(body) VALUES ('after')");
                await world.World.DelayAsync(Limit / 5);

                Assert.False(later.IsCompleted);
                await transaction.CommitAsync();
                await later;
                Assert.Equal(
                    "'before'\n'own'\n'after'",
                    await QueryAsync(at("a"), "SELECT body FROM item ORDER BY id")
                );
                await Assert.ThrowsAsync<ArgumentException>(async () =>
                    await BeginAsync(Locking with { IsOptimistic = true })
                );

                ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions? options) =>
                    isRemote
                        ? SqlTransaction.BeginAsync(
                            (query, level, cancellation) =>
                                at(node).Group.QueryAsync(query, level, Limit, cancellation),
                            (command, cancellation) => at(node).Group.WriteAsync(command, default, cancellation),
                            options
                        )
                        : at(node).BeginAsync(options);
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void InTransactionAsync_takes_the_lock_after_a_conflict(bool isOptimistic) =>
        Play(
            async (world, at) =>
            {
                var writes = new List<Task>();

                int attempts = await at("b")
                    .InTransactionAsync(
                        async transaction =>
                        {
                            writes.Add(WriteAsync(at("a"), Add));
                            await world.World.DelayAsync(Limit / 5);
                            await IncrementAsync(transaction);
                            return writes.Count;
                        },
                        new SqlTransactionOptions { IsOptimistic = isOptimistic }
                    );

                await writes[^1];
                Assert.Equal((2, "3"), (attempts, await QueryAsync(at("a"), Read)));
            }
        );

    [Fact]
    public void Nothing_locks_if_it_is_read_only_or_the_setting_is_zero() =>
        Play(
            static async (_, at) =>
            {
                await at("a").BeginAsync(Locking with { IsReadOnly = true });
                await at("a").BeginAsync(Locking with { User = "nobody" });
                await at("a").SetClusterSettingAsync(ClusterSetting.WriteLock, TimeSpan.Zero);

                SqlTransaction transaction = await at("b").BeginAsync(Locking);
                await WriteAsync(at("a"), Add);

                Assert.Equal(0, StatusOf(at("a")).Grants);
                await AssertConflictAsync(transaction, "graft configuration set write-lock=5s");
            }
        );

    [Fact]
    public void A_client_begins_a_locking_transaction_on_the_leader() =>
        Play(
            static async (world, at) =>
            {
                var seams = new ClientSeams
                {
                    Network = world.Network.At("client"),
                    Time = world.World.Time,
                    Seed = 7,
                };
                await using var client = new GraftClient(new ClientOptions { Seeds = [MemoryCluster.At("b")] }, seams);

                await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                    (query, level, cancellation) => client.QueryAsync(query, level, Limit, cancellation),
                    (command, cancellation) => client.WriteAsync(command, Limit, cancellation),
                    Locking
                );

                Assert.Equal(world.Nodes["a"].Id, StatusOf(at("a")).HolderNode);
            }
        );
}
