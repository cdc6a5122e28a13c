#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Network;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>A commit that exceeds a log entry and a piece of a call takes effect exactly once.</summary>
[Trait("Tier", "All")]
public sealed class LargeCommitTests
{
    private const int Rows = 500;
    private const string Count = "SELECT count(*) FROM item";

    // Too short to restart the transaction for a higher value level, which would cause a replay.
    private static readonly SqlStatement Insert = TestDatabase.Statement(
        "INSERT INTO item(body) VALUES (?)",
        SqlValue.FromBlob(new byte[3000])
    );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_holder_commits_without_a_replay(bool isRemote)
    {
        var observer = new ActionObserver();
        Play(
            async (_, at) =>
            {
                var client = new Client(at("a"), at("a"));
                SqlTransaction transaction = await FillAsync(
                    isRemote ? client.BeginAsync() : at("a").BeginAsync(Locking)
                );
                int replayed = 0;
                observer.AtRow = () => replayed++;

                await transaction.CommitAsync();

                Assert.InRange(replayed, 0, 2);
                Assert.Equal((isRemote ? 1 : 0, 0), (client.Writes, client.Fetches));
                Assert.Equal($"{Rows}", await QueryAsync(at("b"), Count));
            },
            observer: observer
        );
    }

    [Fact]
    public void A_command_that_bypasses_the_lock_still_causes_a_replay()
    {
        var observer = new ActionObserver();
        Play(
            async (_, at) =>
            {
                SqlTransaction transaction = await FillAsync(at("a").BeginAsync(Locking));
                await at("a").Group.WriteAsync(CommandParts.EncodeBegin(1));
                int replayed = 0;
                observer.AtRow = () => replayed++;

                await transaction.CommitAsync();

                Assert.InRange(replayed, Rows, Rows + 2);
                Assert.Equal($"{Rows}", await QueryAsync(at("b"), Count));
            },
            observer: observer
        );
    }

    [Theory]
    [InlineData("INSERT INTO item(body) VALUES (?)")]
    [InlineData("UPDATE t SET n = length(?)")]
    [InlineData("DELETE FROM t WHERE n = ?")]
    public void An_undo_can_execute_the_commit_again(string sql)
    {
        var observer = new ActionObserver();
        Play(
            async (_, at) =>
            {
                SqlTransaction transaction = await FillAsync(
                    at("a").BeginAsync(Locking),
                    new SqlStatement(sql, Insert.Parameters)
                );

                // The followers must apply the earlier entries first, which they would otherwise observe too.
                Assert.Equal(await QueryAsync(at("b"), Read), await QueryAsync(at("c"), Read));
                int executions = 0;
                (observer.Reexecutes, observer.AtAnyPoint) = (true, () => executions++);

                await transaction.CommitAsync();

                Assert.Equal(await QueryAsync(at("b"), Read), await QueryAsync(at("c"), Read));
                Assert.InRange(executions, 4, int.MaxValue);
                Assert.Empty(observer.Misses);
                Assert.Equal(at("a").Machine.LastExecution, at("c").Machine.LastExecution);
            },
            observer: observer
        );
    }

    [Theory]
    [InlineData("b", true, 8)]
    [InlineData("a", false, 8)]
    [InlineData("a", true, 7)]
    public void A_client_that_cannot_commit_by_reference_fetches_the_command(string node, bool hasLock, int rules) =>
        Play(
            async (_, at) =>
            {
                await at("a").SetClusterSettingAsync(ClusterSetting.WriteLock, hasLock ? Limit : TimeSpan.Zero);
                var client = new Client(at(node), at("a"));
                SqlTransaction transaction = await FillAsync(client.BeginAsync());

                await transaction.CommitAsync();

                Assert.Equal(2, client.Fetches);
                Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
            },
            rules: RuleSets.All[rules - 1]
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_transaction_of_the_previous_leader_commits(string receiver) =>
        Play(
            async (_, at) =>
            {
                var client = new Client(at("a"), at(receiver));
                SqlTransaction transaction = await FillAsync(client.BeginAsync());
                await DeposeAsync(at("a"));

                await transaction.CommitAsync();

                Assert.Equal(2, client.Fetches);
                Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_reference_that_is_repeated_after_a_change_of_leader_commits_once(string receiver) =>
        Play(
            async (_, at) =>
            {
                var client = new Client(at("a"), at(receiver))
                {
                    LostAttempt = async (command, options) =>
                    {
                        await at("a").Group.WriteAsync(command, options);
                        await at("a").Group.TransferLeadershipAsync();
                    },
                };
                SqlTransaction transaction = await FillAsync(client.BeginAsync());

                await transaction.CommitAsync();

                Assert.Equal((1, 0), (client.Writes, client.Fetches));
                Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_commit_during_which_the_leader_changes_is_applied_once(bool isRemote)
    {
        // The commit takes a few flushes.
        foreach (int milliseconds in (int[])[0, 10, 30, 70])
        {
            Play(
                async (world, at) =>
                {
                    SqlTransaction transaction = await FillAsync(
                        isRemote ? new Client(at("a"), at("a")).BeginAsync() : at("a").BeginAsync(Locking)
                    );

                    Task committing = transaction.CommitAsync().AsTask();
                    await world.World.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));
                    await DeposeAsync(at("a"));
                    await committing;

                    Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
                }
            );
        }
    }

    [Fact]
    public void A_handle_that_the_leader_does_not_hold_leaves_its_number_unused() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction transaction = await FillAsync(at("b").BeginAsync(Optimistic));
                byte[] command = (await at("b").Machine.Transactions.Find(transaction.Id)!.PrepareAsync(default))!;
                var numbered = new NumberedWrites(at("a").Group, at("a").Machine.Time);

                await numbered.SendAsync(
                    async options =>
                    {
                        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(async () =>
                            await at("b").Group.WriteAsync(CommitHandle.Of(command), options)
                        );
                        Assert.Equal(RejectReason.TooLarge, rejected.Reason);
                        return await at("a").Group.WriteAsync(command, options);
                    },
                    default,
                    default
                );

                Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
            }
        );

    [Fact]
    public void A_statement_that_exceeds_a_call_is_sent_in_pieces() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction transaction = await new Client(at("a"), at("a")).BeginAsync();
                byte[] value = new byte[WireLimits.CallBodyBytesMax];
                value[^1] = 7;
                SqlRequest request = TestDatabase.Request(
                    "SELECT length(?1), hex(substr(?1, -1))",
                    SqlValue.FromBlob(value)
                );

                SqlAnswer answer = await transaction.ExecuteAsync(request);

                Assert.Equal($"{value.Length}|'07'", TestDatabase.Text(answer));
                Assert.Equal("0", await RunAsync(transaction, Read));
            }
        );

    private static async Task<SqlTransaction> FillAsync(ValueTask<SqlTransaction> beginning, SqlStatement? each = null)
    {
        SqlTransaction transaction = await beginning;
        for (int i = 0; i < 5; i++)
        {
            var request = new SqlRequest([.. Enumerable.Repeat(each ?? Insert, Rows / 5)]);
            Assert.Null((await transaction.ExecuteAsync(request)).FirstFailure);
        }

        return transaction;
    }

    /// <remarks>These tests run alone, because the heap's limit applies to the whole process.</remarks>
    [CollectionDefinition(nameof(WithHeapLimit), DisableParallelization = true)]
    [Collection(nameof(WithHeapLimit))]
    public sealed class WithHeapLimit : IDisposable
    {
        public void Dispose() => HeapLimit.OfProcess = null;

        [Fact]
        public void A_leader_without_memory_for_a_copy_lets_the_client_fetch_the_command() =>
            Play(
                static async (world, at) =>
                {
                    var client = new Client(at("a"), at("a"));
                    SqlTransaction transaction = await FillAsync(client.BeginAsync());

                    // Until the client falls back, 1 MiB is free, which is less than the commit's size.
                    var heap = new HeapLimit(64 << 20, _ => client.Fetches == 0 ? 47 << 20 : 0, world.World.Time);
                    HeapLimit.OfProcess = heap;
                    await transaction.CommitAsync();

                    Assert.Equal((1L, 2), (heap.Refusals, client.Fetches));
                    Assert.Equal($"{Rows}", await QueryAsync(at("c"), Count));
                }
            );
    }

    /// <summary>A remote client that repeats each call, as if the first response were lost.</summary>
    private sealed class Client(SqliteDatabase host, SqliteDatabase receiver)
    {
        private readonly NumberedWrites _numbered = new(receiver.Group, receiver.Machine.Time);

        internal Func<ReadOnlyMemory<byte>, WriteOptions, Task>? LostAttempt { get; init; }

        internal int Writes { get; private set; }

        internal int Fetches { get; private set; }

        internal ValueTask<SqlTransaction> BeginAsync() => SqlTransaction.BeginAsync(CallAsync, WriteAsync, Locking);

        private async ValueTask<QueryResult> CallAsync(
            ReadOnlyMemory<byte> query,
            ReadConsistency level,
            CancellationToken cancellation
        )
        {
            RemoteCallKind kind = RemoteCall.Read(query[2..]).Kind;
            Fetches += kind == RemoteCallKind.Prepare ? 1 : 0;
            if (kind != RemoteCallKind.Begin)
            {
                await host.Group.QueryAsync(query, level, Limit, cancellation);
            }

            QueryResult result = await host.Group.QueryAsync(query, level, Limit, cancellation);
            Assert.InRange(Math.Max(query.Length, result.Answer.Length), 1, 1 << 20);
            return result;
        }

        private ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
        {
            Writes++;
            return _numbered.SendAsync(
                async options =>
                {
                    await (LostAttempt?.Invoke(command, options) ?? Task.CompletedTask);
                    return await receiver.Group.WriteAsync(command, options, cancellation);
                },
                default,
                cancellation
            );
        }
    }
}
