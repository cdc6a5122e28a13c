using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests.Pipeline;

/// <summary>Tests leaders that can't execute commands, run out of disk space, crash or stop.</summary>
public sealed class FaultTests
{
    private const string Lethal = "lethal";

    [Fact]
    public void A_fault_rejects_one_write_and_moves_leadership() =>
        ToyCluster.Play(async cluster =>
        {
            cluster.OnExecute = (name, command) =>
                _ = (name, command) == ("a", "two") ? throw new IOException("bad sector") : 0;

            Task<string>[] writes = [cluster.WriteAsync("one"), cluster.WriteAsync("two"), cluster.WriteAsync("three")];

            RejectedException rejection = await ToyCluster.AssertRejectedAsync(RejectReason.ApplyHalted, writes[1]);
            Assert.Contains("bad sector", rejection.Message, StringComparison.Ordinal);
            Assert.Equal(["1:one", "2:three"], [await writes[0], await writes[2]]);
            Assert.NotEqual("a", cluster.Leader);
            await cluster.AssertStateAsync("one,three");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_fault_is_reported_for_ten_minutes_after_the_node_has_lost_leadership() =>
        ToyCluster.Play(async cluster =>
        {
            cluster.OnExecute = static (name, _) =>
            {
                if (name == "a")
                {
                    throw new IOException("bad sector");
                }
            };
            await ToyCluster.AssertRejectedAsync(RejectReason.ApplyHalted, cluster.WriteAsync("one"));
            await cluster.WriteAsync("two");

            await cluster.DelayAsync(5000);
            Assert.NotEqual("a", cluster.Leader);
            Assert.Contains("bad sector", cluster.Status("a").Problem, StringComparison.Ordinal);

            await cluster.DelayAsync(600_000);
            Assert.Null(cluster.Status("a").Problem);
        });

    [Fact]
    public void A_follower_reports_that_its_state_machine_cannot_execute() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["b"].CanExecute = false;

            await cluster.WriteAsync("one");

            await cluster.AssertStateAsync("one");
            Assert.Equal((false, true), (cluster.Status("b").Problem is null, cluster.Status("c").Problem is null));
        });

    [Theory]
    [InlineData("b")]
    [InlineData("c")]
    public void Leadership_reaches_the_only_node_that_can_execute(string able) =>
        ToyCluster.Play(async cluster =>
        {
            foreach (string name in cluster.Nodes.Nodes.Keys)
            {
                cluster[name].CanExecute = name == able;
            }

            Assert.Equal("1:one", await cluster.WriteAsync("one"));

            Assert.Equal(able, cluster.Leader);
        });

    [Theory]
    [InlineData("b", "c")]
    [InlineData("c", "b")]
    public void A_new_leader_that_cannot_execute_does_not_hand_over_to_its_failed_predecessor(
        string unfit,
        string able
    ) =>
        ToyCluster.Play(async cluster =>
        {
            // Only the unfit node has the last entry, so it wins the election.
            cluster[unfit].CanExecute = false;
            cluster.Nodes.Network.Cut("a", able);
            await cluster.WriteAsync("one");
            cluster.Isolate("a");
            TimeSpan start = cluster.Now;

            await cluster.UntilAsync(() => cluster.Leader == unfit || cluster.Leader == able);
            Assert.Equal("2:two", await cluster.WriteAsync("two", on: able));

            Assert.InRange((cluster.Now - start).TotalSeconds, 0, 3);
        });

    [Fact]
    public void A_leader_without_a_successor_rejects_commands_until_its_executor_opens_again() =>
        ToyCluster.Play(async cluster =>
        {
            foreach (string name in cluster.Nodes.Nodes.Keys)
            {
                cluster[name].OnOpen = static () => throw new IOException("bad sector");
            }

            // Each node tries once and passes leadership on.
            await Assert.ThrowsAnyAsync<GraftException>(() => cluster.WriteAsync("one", ToyCluster.Within(2000)));
            string leader = cluster.Leader!;
            await ToyCluster.AssertRejectedAsync(RejectReason.ApplyHalted, cluster.WriteAsync("one", on: leader));
            Assert.Contains(
                "bad sector",
                (await cluster.Group(leader).StatusAsync()).Explain(),
                StringComparison.Ordinal
            );
            await cluster.OpenSessionAsync();

            cluster[leader].OnOpen = null;
            await cluster.DelayAsync(300);

            Assert.Equal("1:two", await cluster.WriteAsync("two", on: leader));
            Assert.Null(cluster.Status(leader).Problem);
        });

    [Fact]
    public void An_executor_that_ignores_its_stop_flag_moves_leadership_after_five_seconds() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].IgnoresStop = true;
            Task stuck = cluster.WriteAsync("slow 7000", new WriteOptions { IsLocalOnly = true });
            await cluster.DelayAsync(50);
            TimeSpan start = cluster.Now;
            await cluster.TransferAsync("a", "b");
            await ToyCluster.AssertRejectedAsync(RejectReason.NotLeader, stuck);
            await cluster.TransferAsync("b", "a");

            Assert.Equal("1:next", await cluster.WriteAsync("next"));

            Assert.InRange((cluster.Now - start).TotalSeconds, 5, 5.5);
            Assert.NotEqual("a", cluster.Leader);
        });

    [Fact]
    public void A_bug_while_parts_are_read_becomes_the_result_of_that_write() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].Amend = static (command, execution) =>
                command == "two" ? execution with { Parts = new FailingParts() } : execution;

            Task<string>[] writes = [cluster.WriteAsync("one"), cluster.WriteAsync("two"), cluster.WriteAsync("three")];

            Assert.Contains("a bug", await writes[1], StringComparison.Ordinal);
            Assert.Equal(["1:one", "2:three"], [await writes[0], await writes[2]]);
            Assert.Equal("a", cluster.Leader);
            await cluster.AssertStateAsync("one,three");
        });

    [Fact]
    public void An_executor_that_is_slow_to_open_is_not_reported_as_stuck() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["b"].BeforeOpen = () => cluster.DelayAsync(8000);
            await cluster.TransferAsync("a", "b");
            Task write = cluster.WriteAsync("one", new WriteOptions { IsLocalOnly = true }, on: "b");
            await cluster.DelayAsync(50);
            await cluster.TransferAsync("b", "a");

            await cluster.DelayAsync(6000);

            Assert.Null(cluster.Status("b").Problem);
            await cluster.DelayAsync(3000);
            await ToyCluster.AssertRejectedAsync(RejectReason.NotLeader, write);
            Assert.Null(cluster["b"].Executor);
        });

    [Fact]
    public void A_local_read_during_a_slow_commit_returns_at_once_and_sees_earlier_writes() =>
        ToyCluster.Play(async cluster =>
        {
            GraftNode node = cluster.Nodes.Nodes["a"];
            bool isCommitting = false;
            cluster["a"].BeforeSlowCommit = () =>
            {
                isCommitting = true;
                return cluster.DelayAsync(1000);
            };
            await cluster.WriteAsync("one");
            Task<string> slow = cluster.WriteAsync("settings");
            await cluster.UntilAsync(() => isCommitting);

            Assert.Equal("one", await MemoryCluster.ReadAsync(node, ReadConsistency.Local));

            Assert.False(slow.IsCompleted);
            Assert.Equal("one,settings", await MemoryCluster.ReadAsync(node));
            Assert.Equal("2:settings", await slow);
        });

    [Fact]
    public void Effects_that_do_not_fit_on_the_disk_are_rejected_and_forgotten() =>
        ToyCluster.Play(async cluster =>
        {
            (cluster["a"].DiskBytes, cluster["a"].FreeBytes, cluster["a"].StateBytes) = (
                4_000_000,
                2_000_000,
                1_000_000
            );

            Task large = cluster.WriteAsync("large 600000");
            Task<string> next = cluster.WriteAsync("large 400000");

            await ToyCluster.AssertRejectedAsync(RejectReason.DiskFull, large);
            Assert.Equal("1:large 400000", await next);
        });

    [Fact]
    public void Deletions_use_the_reserve_and_a_snapshot_follows_as_soon_as_it_fits() =>
        ToyCluster.Play(async cluster =>
        {
            await cluster.WriteAsync("large 3000000");

            // A snapshot that can't fit would only fill the disk.
            await SetFreeAsync(900_000);
            await ToyCluster.AssertRejectedAsync(RejectReason.DiskFull, cluster.WriteAsync("insert"));
            await cluster.WriteAsync("delete");
            await cluster.DelayAsync(50);
            Assert.Equal(EntryId.Zero, (await cluster.Group("b").StatusAsync()).LastSnapshot);

            await SetFreeAsync(1_300_000);
            await ToyCluster.AssertRejectedAsync(RejectReason.DiskFull, cluster.WriteAsync("insert"));

            foreach (string name in cluster.Nodes.Nodes.Keys)
            {
                GroupStatus status = await cluster.Group(name).StatusAsync();
                Assert.Equal(status.Applied, status.LastSnapshot.Index);
                Assert.True(status.Disk.IsFull);
                Assert.True(cluster.Actor(name).LogBase > LogIndex.Zero);
            }

            async Task SetFreeAsync(long bytes)
            {
                foreach (string name in cluster.Nodes.Nodes.Keys)
                {
                    (cluster[name].DiskBytes, cluster[name].FreeBytes, cluster[name].StateBytes) = (
                        4_000_000,
                        bytes,
                        1_000_000
                    );
                }

                await cluster.DelayAsync(1000);
            }
        });

    [Fact]
    public void A_command_that_keeps_crashing_a_node_is_refused_through_the_log() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            MemoryDisk? crashed = null;
            cluster.OnExecute = (name, command) =>
            {
                if (command == Lethal)
                {
                    crashed = MemoryCluster.CopyOf(cluster.Nodes.Disks[name]);
                    cluster.Nodes.Silence(name);
                }
            };

            int crashes = 0;
            Task<string> write;
            while (true)
            {
                write = cluster.WriteAsync(Lethal, first);
                await cluster.UntilAsync(() => write.IsCompleted || crashed is not null);
                if (crashed is null)
                {
                    break;
                }

                Assert.True(++crashes < 10);
                await cluster.Nodes.StopAsync("a");
                (cluster.Nodes.Disks["a"], crashed) = (crashed, null);
                await cluster.Nodes.StartAsync("a");
                await cluster.UntilAsync(() => cluster.Leader is not null);
                await cluster.WriteAsync("other", on: cluster.Leader!);
                await (cluster.Leader == "a" ? Task.CompletedTask : cluster.TransferAsync(cluster.Leader!, "a"));
            }

            // The first crash is not recorded, because commands are recorded only after an unclean shutdown.
            Assert.Equal(3, crashes);
            Assert.StartsWith("refused:", await write, StringComparison.Ordinal);
            Assert.Equal(GroupAlarmKind.CommandRefused, Assert.Single(cluster.Alarms).Kind);
            Assert.Equal(cluster.Alarms.Single().Message, cluster.Status().Refusal);
            Assert.Equal("4:next", await cluster.WriteAsync("next"));
            await cluster.TransferAsync("a", "b");
            Assert.Equal(await write, await cluster.WriteAsync(Lethal, first));
        });

    [Fact]
    public void A_stopping_node_stops_its_executor_before_it_disposes_the_state_machine() =>
        ToyCluster.Play(async cluster =>
        {
            Task[] writes = [cluster.WriteAsync("slow 9000"), cluster.WriteAsync("next")];
            await cluster.DelayAsync(50);
            TimeSpan start = cluster.Now;

            // The deletion of a group stops the actor in the same way.
            await cluster.Actor().StopAsync();

            Assert.InRange((cluster.Now - start).TotalMilliseconds, 0, 10);
            Assert.False(cluster["a"].WasDisposedWithExecutor);
            await ToyCluster.AssertRejectedAsync(RejectReason.Stopping, writes[0]);
            await ToyCluster.AssertRejectedAsync(RejectReason.Stopping, writes[1]);
        });

    [Fact]
    public void An_execution_that_ends_after_the_group_has_quiesced_is_replicated() =>
        ToyCluster.Play(async cluster =>
        {
            Task<string> slow = cluster.WriteAsync("slow 6000");
            await cluster.DelayAsync(5900);
            Assert.True((await cluster.Actor().StatusAsync()).IsResting);

            Assert.Equal("1:slow 6000", await slow);

            await cluster.AssertStateAsync("slow 6000");
        });

    [Fact]
    public void A_leader_that_gets_low_on_space_finishes_its_long_write_before_it_hands_over() =>
        ToyCluster.Play(async cluster =>
        {
            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                cluster.WriteAsync("slow 4000", ToyCluster.Within(1500))
            );

            (cluster["a"].DiskBytes, cluster["a"].FreeBytes) = (4_000_000, 300_000);
            cluster.Actor().WakeUp();

            await cluster.UntilAsync(() => cluster.Leader is "b" or "c");
            await cluster.AssertStateAsync("slow 4000");
        });

    [Fact]
    public void A_transfer_that_uses_up_the_reserve_is_not_aborted() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].BeforeApply = () => cluster.DelayAsync(10);
            cluster["a"].OnStage = _ => (cluster["a"].DiskBytes, cluster["a"].FreeBytes) = (4_000_000, 300_000);

            await cluster.WriteAsync("large 3000000", new WriteOptions { IsLocalOnly = true });

            await cluster.AssertStateAsync("large 3000000");
        });

    [Fact]
    public void The_switch_needs_a_response_from_a_witness_whatever_its_state_machine() =>
        ToyCluster.Play(
            async cluster =>
            {
                cluster.Nodes.Configure = static (_, options) => options.JoinAs = MemberKind.Witness;
                cluster.Nodes.Around = static (_, machine) => machine;
                await cluster.Nodes.StartAsync("w", "a");
                Assert.Null(await FindObstacleAsync());

                await cluster.Nodes.StopAsync("w");

                Assert.Contains("is unreachable", await FindObstacleAsync(), StringComparison.Ordinal);

                Task<string?> FindObstacleAsync() =>
                    cluster.Group().SwitchPreflight.AskMembersAsync(CancellationToken.None);
            },
            isSwitched: false
        );

    // Fails after more parts than the leader reads ahead, so that some are in the log.
    private sealed class FailingParts : IEffectsParts
    {
        private int _left = 10;

        public long BytesMax => 10;

        public int Read(Span<byte> part) => _left-- > 0 ? 1 : throw new ExecutorBugException("a bug");
    }
}
