using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>
/// Tests the guarantees to callers under failure: every call completes by its deadline and reports an accurate outcome.
/// </summary>
public sealed class CallerPromisesTests
{
    [Fact]
    public void A_read_without_a_leader_fails_at_its_deadline() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            foreach (TestNode node in cluster.Nodes)
            {
                cluster.Isolate(node);
            }

            await cluster.UntilAsync(() => cluster.Nodes.All(node => node.Actor.View.Leader is null));
            foreach (TestNode node in cluster.Nodes)
            {
                ReadFailedException failed = await Assert.ThrowsAsync<ReadFailedException>(async () =>
                    await node.Actor.ReadAsync(
                        ReadConsistency.Linearizable,
                        ReadOnlyMemory<byte>.Empty,
                        TimeSpan.FromSeconds(1),
                        CancellationToken.None
                    )
                );
                Assert.Equal(RejectReason.NoLeader, failed.Reason);
            }

            foreach (TestNode node in cluster.Nodes)
            {
                cluster.Isolate(node, isCut: false);
            }

            await cluster.UntilLeaderAsync();
            Assert.Equal("1:on", await cluster.Leader.WriteAsync("on"));
        });

    [Fact]
    public void Every_node_reports_an_evicted_result_immediately() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            ulong session = await world.Leader.Group().OpenSessionAsync(TimeSpan.FromHours(1));
            await MemoryCluster.WriteAsync(world.Leader, "one", new WriteOptions { Session = session, Sequence = 1 });
            await MemoryCluster.WriteAsync(
                world.Leader,
                "two",
                new WriteOptions
                {
                    Session = session,
                    Sequence = 2,
                    AnsweredBelow = 2,
                }
            );
            foreach (GraftNode node in world.Nodes.Values)
            {
                TimeSpan began = world.World.Time.Elapsed;

                UnknownOutcomeException told = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                    MemoryCluster.WriteAsync(
                        node,
                        "one",
                        new WriteOptions
                        {
                            Session = session,
                            Sequence = 1,
                            Timeout = TimeSpan.FromSeconds(30),
                        }
                    )
                );

                Assert.True(told is { IsForgotten: true, IsAnswerLost: false }, told.Message);
                Assert.True(
                    world.World.Time.Elapsed - began < TimeSpan.FromSeconds(1),
                    $"{world.World.Time.Elapsed - began}"
                );
            }
        });

    [Fact]
    public void A_restarted_node_lets_the_tail_that_its_disk_holds_be_replaced() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("before");
            TestNode old = cluster.Leader;
            cluster.Isolate(old);
            Task<string>[] lost = [.. Enumerable.Range(0, 5).Select(i => old.WriteAsync($"lost{i}"))];
            await cluster.DelayAsync(50);
            await cluster.UntilAsync(() =>
                cluster.Nodes.Any(node => node != old && node.Actor.View.Role == Role.Leader)
            );
            TestNode successor = cluster.Nodes.Single(node => node != old && node.Actor.View.Role == Role.Leader);
            await successor.WriteAsync("after");
            await old.StopAsync();
            foreach (Task<string> write in lost)
            {
                await Assert.ThrowsAnyAsync<GraftException>(() => write);
            }

            // Its uncommitted entries are now on disk only, not in memory.
            old.Start(isFounder: false);
            cluster.Isolate(old, isCut: false);
            await cluster.UntilAsync(() => old.Machine.Applied.Count == 2);
            Assert.Equal(["before", "after"], old.Machine.Applied);

            await old.StopAsync();
            old.Start(isFounder: false);
            await cluster.UntilAsync(() => old.Machine.Applied.Count == 2);
            Assert.Equal(["before", "after"], old.Machine.Applied);
        });

    [Fact]
    public void Calls_made_while_a_group_stops_are_rejected() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            GroupActor actor = cluster.Leader.Actor;

            Task stop = actor.StopAsync();
            Task[] asked =
            [
                actor.TransferAsync(null, TimeSpan.FromSeconds(5)),
                actor.ChangeMembersAsync(new MembersRequest(MembershipChange.None.Add(new NodeId(9)))),
                actor.TakeSnapshotAsync(),
                actor.StatusAsync(),
            ];
            await stop;

            foreach (Task each in asked)
            {
                RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() => each);
                Assert.Equal(RejectReason.Stopping, refused.Reason);
            }

            await Assert.ThrowsAnyAsync<GraftException>(async () =>
                await actor.ReadAsync(
                    ReadConsistency.Local,
                    ReadOnlyMemory<byte>.Empty,
                    default,
                    CancellationToken.None
                )
            );
        });

    [Fact]
    public void A_read_ends_at_its_deadline_though_the_state_machine_is_busy() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            var gate = new TaskCompletionSource();
            cluster.Leader.Machine.Gate = gate.Task;
            Task<string> write = cluster.Leader.WriteAsync("slow");
            await cluster.DelayAsync(10);

            TimeSpan began = cluster.World.Time.Elapsed;
            ReadFailedException late = await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await cluster.Leader.Actor.ReadAsync(
                    ReadConsistency.Local,
                    ReadOnlyMemory<byte>.Empty,
                    TimeSpan.FromSeconds(1),
                    CancellationToken.None
                )
            );

            Assert.Equal(RejectReason.TimedOut, late.Reason);
            Assert.InRange(cluster.World.Time.Elapsed - began, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1.1));
            cluster.Leader.Machine.Gate = null;
            gate.SetResult();
            Assert.Equal("1:slow", await write);
        });

    /// <summary>
    /// The status query's own error must not be shown, because it would read like the write's outcome.
    /// </summary>
    [Fact]
    public void A_failed_status_query_leaves_the_outcome_unknown() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            TestNode alone = cluster.Leader;
            cluster.Isolate(alone);

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await alone.Actor.ResolveAsync(new WriteId(default, Session: 7, Sequence: 1), TimeSpan.FromSeconds(1))
            );

            Assert.StartsWith("The outcome of the write is unknown: ", unknown.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("command", unknown.Message, StringComparison.Ordinal);
        });

    // Found by randomized full-node simulation: the entry was committed during the status query but not yet applied
    // anywhere.
    [Fact]
    [Trait("Tier", "All")]
    public void A_write_resolved_as_committed_has_been_applied()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            TestCluster.Play(
                3,
                async cluster =>
                {
                    await cluster.StartAllAsync();
                    UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                        cluster.Leader.WriteAsync("late", new WriteOptions { Timeout = TimeSpan.FromMilliseconds(1) })
                    );
                    Task[] asking = [.. cluster.Nodes.Select(node => AskAsync(cluster, node, unknown.Write))];
                    foreach (Task each in asking)
                    {
                        await each;
                    }
                },
                seed
            );
        }

        static async Task AskAsync(TestCluster cluster, TestNode node, WriteId write)
        {
            node.Machine.Gate = cluster.DelayAsync(50);
            await node.Actor.ResolveAsync(write, TimeSpan.FromSeconds(5));
            Assert.Equal(["late"], node.Machine.Applied);
        }
    }

    [Fact]
    public void Timed_out_reads_are_released() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            GroupActor actor = cluster.Leader.Actor;
            for (int i = 0; i < 50; i++)
            {
                await Assert.ThrowsAsync<ReadFailedException>(async () =>
                    await actor.ReadAsync(
                        ReadConsistency.AtLeast(new LogIndex(1UL << 60)),
                        new byte[1000],
                        TimeSpan.FromMilliseconds(5),
                        CancellationToken.None
                    )
                );
            }

            Assert.Equal(0, actor.ReadsWaiting);
        });

    [Fact]
    public void Calls_that_were_cancelled_before_they_began_cost_nothing() =>
        TestCluster.Play(
            1,
            async cluster =>
            {
                await cluster.StartAllAsync();
                var cancelled = new CancellationToken(canceled: true);
                for (int i = 0; i < 100; i++)
                {
                    await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
                        await cluster.Leader.Actor.WriteAsync(WriteForm.Command, new byte[100], default, cancelled)
                    );
                }

                Assert.Equal("1:x", await cluster.Leader.WriteAsync("x"));
            },
            settings: new GroupSettings { QueuedBytesMax = 1000 }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_write_in_doubt_is_never_reported_as_rejected(bool isStopped) => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            GroupActor actor = cluster.Leader.Actor;
            PendingWrite write = new PendingWritePool().Rent();
            write.Begin(WriteForm.Command, TestCluster.Encode("x"), default, new Instant(long.MaxValue / 2), hops: 0);
            ValueTask<WriteResult> outcome = write.Task;
            if (isStopped)
            {
                await actor.StopAsync();
            }

            // The session is unknown, so this attempt certainly has no effect, but an earlier one may have.
            actor.Resubmit(write, new WriteOptions { Session = 999, Sequence = 1 }, isInDoubt: true);

            await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await outcome);
        });

    [Fact] // G17
    public void A_write_superseded_by_a_snapshot_has_an_unknown_outcome() =>
        TestCluster.Play(
            3,
            async cluster =>
            {
                await cluster.StartAllAsync();
                TestNode old = cluster.Leader;

                // The followers receive the write and commit it under a new leader, without the old leader learning of
                // it.
                cluster.Deafen(old);
                Task<string> sent = old.WriteAsync("sent", new WriteOptions { Timeout = TimeSpan.FromMinutes(1) });
                await cluster.UntilAsync(() =>
                    cluster.Nodes.Any(node => node != old && node.Actor.View.Role == Role.Leader)
                );
                TestNode successor = cluster.Nodes.Single(node => node != old && node.Actor.View.Role == Role.Leader);
                Assert.Equal("2:after", await successor.WriteAsync("after"));
                await successor.Actor.TakeSnapshotAsync();
                cluster.Isolate(old, isCut: false);

                UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => sent);
                Assert.Contains("a snapshot has replaced the log", unknown.Message, StringComparison.Ordinal);
                Assert.Equal(["sent", "after"], old.Machine.Applied);
            },
            settings: new GroupSettings { TrailingEntries = 0 }
        );

    [Fact]
    public void A_write_in_doubt_stays_in_doubt_when_forwarded_again()
    {
        var fate = new WriteFate("Nobody was asked.", mayBeDone: true);

        Assert.IsType<UnknownOutcomeException>(fate.GiveUp(TestCluster.Group, new WriteId(default, 1, 2)));
    }

    [Fact]
    public void A_node_name_survives_an_address_change_but_not_its_removal()
    {
        var book = new AddressBook();

        Assert.Equal("ann@host:1", Note("ann@host:1"));
        Assert.Equal("ann@other:2", Note("other:2"));
        Assert.Equal("bob@other:2", Note("bob@other:2"));
        Assert.Equal("", Note(""));
        Assert.Equal("other:2", Note("other:2"));

        string Note(string announced)
        {
            Assert.True(book.TryRecord(AddressBook.Encode(new NodeId(5), announced), out _, out string address));
            return address;
        }
    }

    [Fact]
    public void An_address_is_printable_or_refused_and_the_book_is_bounded()
    {
        var book = new AddressBook();
        byte[] garbage = new byte[108];
        garbage.AsSpan(8).Fill(0xFF);
        Assert.False(book.TryRecord(garbage, out _, out _));
        for (ulong i = 0; i < AddressBook.RowsMax + 10; i++)
        {
            Assert.Equal(
                i < AddressBook.RowsMax,
                book.TryRecord(AddressBook.Encode(new NodeId(i), "host:1"), out _, out _)
            );
        }

        Assert.True(book.TryRecord(AddressBook.Encode(new NodeId(5), "other:2"), out _, out _));
        Assert.True(book.TryRecord(AddressBook.Encode(new NodeId(6), ""), out _, out _));
        byte[] written = new byte[book.Size];
        book.Write(written);
        Assert.True(new AddressBook().TryRead(written));
    }

    [Fact]
    public void The_default_limits_go_together_and_others_are_checked()
    {
        new NodeOptions { DataDirectory = "x" }.Validate(hasDisk: false);
        ArgumentException wrong = Assert.Throws<ArgumentException>(() =>
            new NodeOptions { DataDirectory = "x", CommandBytesMax = 4 << 20 }.Validate(hasDisk: false)
        );
        Assert.Contains("CommandBytesMax", wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_slow_state_machines_backlog_is_read_from_the_log() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            var gate = new TaskCompletionSource();
            cluster.Leader.Machine.Gate = gate.Task;
            string text = new('x', 60_000);
            Task<string>[] writes = [.. Enumerable.Range(0, 300).Select(i => cluster.Leader.WriteAsync($"{i}{text}"))];
            await cluster.DelayAsync(500);
            Assert.InRange(cluster.Leader.Actor.TailBytes, 0, 10 << 20);

            cluster.Leader.Machine.Gate = null;
            gate.SetResult();
            for (int i = 0; i < writes.Length; i++)
            {
                Assert.StartsWith($"{i + 1}:{i}x", await writes[i], StringComparison.Ordinal);
            }
        });

    [Fact]
    public void That_a_group_was_lost_is_not_forgotten_by_a_restart() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("before");
            TestNode damaged = cluster.Nodes.First(node => node != cluster.Leader);
            await damaged.StopAsync();
            damaged.LoseLog();
            cluster.Isolate(damaged);
            damaged.Start(isFounder: false);
            Assert.True((await damaged.Actor.StatusAsync()).IsRepairing);
            await cluster.DelayAsync(100);
            await damaged.StopAsync();

            damaged.Start(isFounder: false);
            Assert.True((await damaged.Actor.StatusAsync()).IsRepairing);
            cluster.Isolate(damaged, isCut: false);
            await cluster.UntilAsync(() => damaged.Machine.Applied.Count == 1);
        });

    [Fact]
    public async Task A_typed_state_machine_returns_an_error_for_malformed_commands()
    {
        var numbers = JsonSerializerOptions.Default.GetTypeInfo<int>();
        var machine = new TypedStateMachine<int, int>(new Adder(), numbers, numbers);
        var batch = new CommandBatch();
        foreach (string command in (string[])["1", "no number", "null", "{", "2"])
        {
            batch.Add(TestCluster.Encode(command), default);
        }

        await machine.ApplyAsync(batch);

        Assert.Equal("1", TestCluster.Text(batch.AnswerAt(0)));
        Assert.All([1, 2, 3], i =>
            Assert.Contains("error", TestCluster.Text(batch.AnswerAt(i)), StringComparison.Ordinal)
        );
        Assert.Equal("3", TestCluster.Text(batch.AnswerAt(4)));
    }

    private sealed class Adder : IStateMachine<int, int>
    {
        private int _sum;

        public int Apply(int command, AppliedAt at) => _sum += command;

        public void Save(Stream state) => throw new NotSupportedException();

        public void Load(Stream state) => throw new NotSupportedException();
    }
}
