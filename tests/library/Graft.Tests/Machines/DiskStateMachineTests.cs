using Graft.Consensus;

namespace Graft.Tests.Machines;

public sealed class DiskStateMachineTests
{
    public static TheoryData<ulong> Seeds { get; } = [.. Enumerable.Range(1, 12).Select(seed => (ulong)seed)];

    [Fact]
    public void A_restart_replays_only_entries_missing_from_the_disk() => Play(1, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            for (int i = 0; i < 20; i++)
            {
                await cluster.Leader.WriteAsync($"c{i}");
            }

            disks[0].Durable = disks[0].Committed;
            await cluster.Leader.WriteAsync("lost with the power");
            await cluster.Nodes[0].StopAsync();
            disks[0].LosePower();

            TestDiskMachine machine = Restart(cluster, disks, 0);
            await cluster.UntilLeaderAsync();

            Assert.Equal("22:more", await cluster.Leader.WriteAsync("more"));
            Assert.Equal(["lost with the power", "more"], machine.Calls.Select(call => call.Command));
        });

    [Fact]
    public void A_write_from_before_the_loss_of_power_is_still_answered_from_its_session() =>
        Play(1, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            WriteResult opened = await cluster.Leader.Actor.WriteAsync(
                WriteForm.OpenSession,
                BitConverter.GetBytes(TimeSpan.FromHours(1).Ticks),
                default,
                CancellationToken.None
            );
            var first = new WriteOptions { Session = opened.Index.Value, Sequence = 1 };
            Assert.Equal("1:x", await cluster.Leader.WriteAsync("x", first));
            disks[0].Durable = disks[0].Committed;
            Assert.Equal("2:y", await cluster.Leader.WriteAsync("y", first with { Sequence = 2 }));
            await cluster.Nodes[0].StopAsync();
            disks[0].LosePower();

            Restart(cluster, disks, 0);
            await cluster.UntilLeaderAsync();

            Assert.Equal("1:x", await cluster.Leader.WriteAsync("x", first));
            Assert.Equal("2:y", await cluster.Leader.WriteAsync("y", first with { Sequence = 2 }));
            Assert.Equal(["x", "y"], disks[0].Committed.Lines);
        });

    [Fact]
    public void A_frequently_restarted_node_still_takes_snapshots() =>
        Play(
            1,
            async (cluster, disks) =>
            {
                await cluster.StartAllAsync();
                for (int i = 0; i < 10; i++)
                {
                    await cluster.Leader.WriteAsync(new string('x', 300));
                    disks[0].Durable = disks[0].Committed;
                    await cluster.Nodes[0].StopAsync();
                    Restart(cluster, disks, 0);
                    await cluster.UntilLeaderAsync();
                }

                await cluster.UntilAsync(() => cluster.Leader.Actor.LogBase > LogIndex.Zero);
            },
            new GroupSettings { SnapshotLogBytes = 1000, TrailingEntries = 0 }
        );

    [Fact]
    public void The_log_is_compacted_only_up_to_the_durable_state() =>
        Play(
            1,
            async (cluster, disks) =>
            {
                await cluster.StartAllAsync();
                disks[0].IsCheckpointBlocked = true;
                for (int i = 0; i < 50; i++)
                {
                    await cluster.Leader.WriteAsync($"c{i}");
                }

                await cluster.Leader.Actor.TakeSnapshotAsync();
                await cluster.Nodes[0].StopAsync();
                disks[0].LosePower();
                TestDiskMachine machine = Restart(cluster, disks, 0);
                await cluster.UntilLeaderAsync();
                await cluster.Leader.WriteAsync("more");

                Assert.Equal(51, machine.Calls.Count);
                Assert.Equal(0, disks[0].Restores);

                disks[0].IsCheckpointBlocked = false;
                await cluster.Leader.Actor.TakeSnapshotAsync();
                await cluster.Leader.WriteAsync("last");
                await cluster.Nodes[0].StopAsync();
                disks[0].Committed = TestStateDisk.Content.Empty;
                machine = Restart(cluster, disks, 0);
                await cluster.UntilLeaderAsync();
                await cluster.Leader.WriteAsync("after");

                Assert.Equal(1, disks[0].Restores);
                Assert.Equal(["last", "after"], machine.Calls.Select(call => call.Command));
                Assert.Equal(53, disks[0].Committed.Lines.Count);
            },
            new GroupSettings { TrailingEntries = 0 }
        );

    [Fact]
    public void A_follower_far_behind_takes_a_snapshot_and_a_crash_in_it_costs_another_start() =>
        Play(
            3,
            async (cluster, disks) =>
            {
                await cluster.StartAllAsync();
                TestNode late = cluster.Nodes.First(node => node != cluster.Leader);
                int at = cluster.Nodes.IndexOf(late);
                await cluster.UntilAsync(() => late.Actor.Processed == cluster.Leader.Actor.Processed);
                cluster.Isolate(late);
                for (int i = 0; i < 60; i++)
                {
                    await cluster.Leader.WriteAsync($"c{i}");
                }

                await cluster.Leader.Actor.TakeSnapshotAsync();
                TestStateDisk.Content before = disks[at].Committed;
                ((TestDiskMachine)late.MachineMade!).FailsRestores = true;
                cluster.Isolate(late, isCut: false);
                await cluster.UntilAsync(() => late.Actor.View.Halted is not null);

                Assert.Contains("state machine is full", late.Actor.View.Halted!.Message, StringComparison.Ordinal);
                Assert.Same(before, disks[at].Committed);

                await late.StopAsync();
                Restart(cluster, disks, at);
                await cluster.UntilAsync(() => disks[at].Committed.Lines.Count == 60);
                Assert.Equal(2, disks[at].Restores);
                Assert.Equal(
                    disks[cluster.Nodes.IndexOf(cluster.Leader)].Committed.Sessions,
                    disks[at].Committed.Sessions
                );
            },
            new GroupSettings { TrailingEntries = 0 }
        );

    [Fact]
    public void A_disk_ahead_of_its_log_skips_applied_entries() => Play(3, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            TestNode late = cluster.Nodes.First(node => node != cluster.Leader);
            int at = cluster.Nodes.IndexOf(late);
            await cluster.Leader.WriteAsync("before");
            cluster.Isolate(late);
            await cluster.Leader.WriteAsync("one");
            await cluster.Leader.WriteAsync("two");
            await late.StopAsync();

            // Simulates applying the entries before they reached this node's log. The state is the same on every node.
            disks[at].Committed = disks[cluster.Nodes.IndexOf(cluster.Leader)].Committed;
            cluster.Isolate(late, isCut: false);
            TestDiskMachine machine = Restart(cluster, disks, at);
            await cluster.UntilLeaderAsync();
            await cluster.Leader.WriteAsync("three");

            await cluster.UntilAsync(() => disks[at].Committed.Lines.Count == 4);
            Assert.Equal(["three"], machine.Calls.Select(call => call.Command));
            Assert.Equal(["before", "one", "two", "three"], disks[at].Committed.Lines);
        });

    [Fact]
    public void Entries_applied_on_disk_count_as_committed() => Play(3, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            TestNode late = cluster.Nodes.First(node => node != cluster.Leader);
            int at = cluster.Nodes.IndexOf(late);
            await cluster.Leader.WriteAsync("one");
            await cluster.UntilAsync(() => disks[at].Committed.Lines.Count == 1);

            // The commit index is only persisted along with later entries.
            await late.StopAsync();
            cluster.Isolate(late);
            Restart(cluster, disks, at);
            Assert.Equal(disks[at].Committed.Index, (await late.Actor.TakeSnapshotAsync()).Index.Value);
        });

    [Fact]
    public void A_concurrent_query_sees_a_snapshot_and_blocks_no_write() => Play(1, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("one");
            var machine = (TestDiskMachine)cluster.Leader.MachineMade!;
            var gate = new TaskCompletionSource();
            machine.QueryGate = gate.Task;

            Task<string> reading = cluster.Leader.ReadAsync(ReadConsistency.Linearizable);
            await cluster.DelayAsync(100);
            Assert.Equal("2:two", await cluster.Leader.WriteAsync("two"));
            Assert.False(reading.IsCompleted);
            Task stopping = cluster.Nodes[0].StopAsync();
            await cluster.DelayAsync(100);
            Assert.False(machine.IsDisposed);
            gate.SetResult();

            Assert.Equal("one", await reading);
            await stopping;
            Assert.True(machine.IsDisposed);
            Assert.Equal(["one", "two"], disks[0].Committed.Lines);
        });

    [Fact]
    public void A_disk_that_does_not_belong_to_the_log_stops_applying() => Play(1, async (cluster, disks) =>
        {
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("a");
            await cluster.Leader.WriteAsync("b");
            await cluster.Nodes[0].StopAsync();

            // Changes the term of the last applied entry, as if it came from a log that was truncated and then
            // diverged.
            byte[] head = [.. disks[0].Committed.Rows["01"]];
            head[20]++;
            disks[0].Committed = disks[0].Committed with { Rows = disks[0].Committed.Rows.SetItem("01", head) };
            Restart(cluster, disks, 0);
            await cluster.UntilAsync(() => cluster.Nodes[0].Actor.View.Halted is not null);

            Assert.Contains(
                "The on-disk state does not match the log",
                cluster.Nodes[0].Actor.View.Halted!.Message,
                StringComparison.Ordinal
            );
        });

    // Nodes stop, lose power, restart and take snapshots while clients retry writes with unknown outcomes.
    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void Every_write_is_applied_once_despite_data_loss(ulong seed) =>
        Play(
            3,
            async (cluster, disks) =>
            {
                var random = new SeededRandom(seed);
                await cluster.StartAllAsync();
                foreach (TestStateDisk disk in disks)
                {
                    disk.CheckpointEvery = random.Next(0, 20);
                }

                WriteResult opened = await cluster.Leader.Actor.WriteAsync(
                    WriteForm.OpenSession,
                    BitConverter.GetBytes(TimeSpan.FromHours(1).Ticks),
                    default,
                    CancellationToken.None
                );
                for (ulong i = 1; i <= 60; i++)
                {
                    await WriteUntilAnsweredAsync(
                        cluster,
                        $"c{i}",
                        new WriteOptions
                        {
                            Session = opened.Index.Value,
                            Sequence = i,
                            Timeout = TimeSpan.FromSeconds(2),
                        }
                    );
                    int victim = random.Next(0, 8);
                    if (victim == 3 && cluster.Nodes.Any(node => node.IsRunning && node.Actor.View.Role == Role.Leader))
                    {
                        await cluster.Leader.Actor.TakeSnapshotAsync();
                    }
                    else if (victim < 3)
                    {
                        await cluster.Nodes[victim].StopAsync();
                        if (random.Next(0, 1) == 0)
                        {
                            disks[victim].LosePower();
                        }

                        await cluster.DelayAsync(random.Next(0, 400));
                        Restart(cluster, disks, victim);
                    }
                }

                await cluster.UntilAsync(() => disks.All(disk => disk.Committed.Lines.Count == 60));
                Assert.All(disks, disk =>
                    Assert.Equal(Enumerable.Range(1, 60).Select(i => $"c{i}"), disk.Committed.Lines)
                );
                await cluster.UntilAsync(() =>
                    disks.All(disk => disk.Committed.Sessions == disks[0].Committed.Sessions)
                );
            },
            new GroupSettings { TrailingEntries = 3 },
            seed
        );

    private static async Task WriteUntilAnsweredAsync(TestCluster cluster, string command, WriteOptions options)
    {
        while (true)
        {
            try
            {
                await cluster.UntilLeaderAsync();
                await cluster.Leader.WriteAsync(command, options);
                return;
            }
            catch (GraftException)
            {
                // Retry with the same sequence number, so that the write takes effect once.
            }
        }
    }

    private static TestDiskMachine Restart(TestCluster cluster, TestStateDisk[] disks, int node)
    {
        var machine = new TestDiskMachine(disks[node]);
        cluster.Nodes[node].Machines = () => machine;
        cluster.Nodes[node].Start(isFounder: false);
        return machine;
    }

    private static void Play(
        int nodes,
        Func<TestCluster, TestStateDisk[], Task> story,
        GroupSettings? settings = null,
        ulong seed = 1
    ) =>
        TestCluster.Play(
            nodes,
            async cluster =>
            {
                TestStateDisk[] disks = [.. cluster.Nodes.Select(_ => new TestStateDisk())];
                for (int i = 0; i < nodes; i++)
                {
                    TestStateDisk disk = disks[i];
                    cluster.Nodes[i].Machines = () => new TestDiskMachine(disk);
                }

                await story(cluster, disks);
            },
            seed,
            settings
        );
}
