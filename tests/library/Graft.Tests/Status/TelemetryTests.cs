using System.Diagnostics;
using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

// Activity listeners are process-wide, and would disturb the tests that count allocations.
[Collection(nameof(CallbackTests))]
public sealed class TelemetryTests
{
    private const string InGroup = "graft.group=g1";

    private static readonly TimeSpan T = TimeSpan.FromMilliseconds(500);

    [Fact]
    public void A_write_is_measured_from_its_call_to_its_outcome_and_at_each_stage() =>
        TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.DelayAsync(100);
            using var seen = new TestMeterListener(cluster.Leader.Runtime.Meters);

            await cluster.Leader.WriteAsync("a");

            (double whole, string tags) = seen.Single("graft.write.duration");
            Assert.Equal($"{InGroup} graft.outcome=committed", tags);
            (double queued, string _) = seen.Single("graft.write.queue.duration");
            (double committed, string _) = seen.Single("graft.write.commit.duration");
            Assert.True(queued + committed <= whole, $"{queued} s and {committed} s in {whole} s");
            Assert.True(committed >= 0.002, $"There and back takes two milliseconds; it was {committed} s.");
            Assert.Equal((1, InGroup), seen.Single("graft.apply.entries"));
            Assert.Equal((1, ""), seen.Single("graft.log.flush.entries"));
            Assert.True(seen.Single("graft.log.flush.size").Value > 0);
        });

    [Fact]
    public void A_failed_write_is_tagged_with_its_outcome() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            TestNode leader = cluster.Leader;
            using var seen = new TestMeterListener(leader.Runtime.Meters);
            cluster.Isolate(leader);

            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                leader.WriteAsync("x", new WriteOptions { Timeout = TimeSpan.FromSeconds(2) })
            );

            (double whole, string tags) = seen.Single("graft.write.duration");
            Assert.Equal($"{InGroup} graft.outcome=unknown", tags);
            Assert.InRange(whole, 2, 2.1);
        });

    [Fact]
    public void A_read_is_measured_by_the_level_that_was_used() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            using var seen = new TestMeterListener(cluster.Leader.Runtime.Meters);

            await cluster.Leader.ReadAsync(ReadConsistency.Linearizable);

            Assert.Equal(
                $"{InGroup} graft.read.level=linearizable graft.outcome=answered",
                seen.Single("graft.read.duration").Tags
            );
        });

    [Fact]
    public void A_leader_reports_each_followers_lag() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.DelayAsync(1000);
            TestNode late = cluster.Nodes.First(node => node != cluster.Leader);
            cluster.Isolate(late);
            for (int i = 0; i < 7; i++)
            {
                await cluster.Leader.WriteAsync($"c{i}");
            }

            using var seen = new TestMeterListener(cluster.Leader.Runtime.Meters);
            seen.Collect();
            await cluster.DelayAsync(50);
            seen.Collect();

            Assert.Equal(2, seen.Seen.Count(each => each.Name == "graft.member.lag"));
            Assert.Contains(("graft.member.lag", 7, $"{InGroup} graft.peer={late.Id}"), seen.Seen);
            Assert.Equal((1, InGroup), seen.Single("graft.group.leader"));
            Assert.Equal((cluster.Leader.Actor.Commit.Value, InGroup), seen.Single("graft.log.commit"));
        });

    /// <summary>The listener stands for a caller on another thread, which can run before the turn ends.</summary>
    [Fact]
    public void The_applied_index_includes_a_write_when_it_completes() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            LogIndex atCompletion = default;
            using var listener = new MeterListener();
            listener.SetMeasurementEventCallback<double>((_, _, _, _) => atCompletion = cluster.Leader.Actor.Applied);
            listener.EnableMeasurementEvents(cluster.Leader.Runtime.Meters.WriteDuration);

            await cluster.Leader.WriteAsync("a");

            Assert.Equal(cluster.Leader.Actor.Commit, atCompletion);
        });

    [Fact]
    public void Writes_are_not_measured_without_a_listener() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            var write = new PendingWrite(new PendingWritePool());
            write.Begin(WriteForm.Command, default, default, Instant.Never, hops: 0);

            cluster.Leader.Actor.Meters.Begin(write);

            Assert.Null(write.Meters);
        });

    [Fact]
    public void A_lost_leader_and_a_new_one_are_counted() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.DelayAsync(1000);
            TestNode old = cluster.Leader;
            using var seen = new TestMeterListener(old.Runtime.Meters);
            cluster.Isolate(old);
            await cluster.UntilAsync(() =>
                cluster.Nodes.Any(node => node != old && node.Actor.View.Role == Role.Leader)
            );
            cluster.Isolate(old, isCut: false);
            await cluster.UntilLeaderAsync();

            Assert.Equal((1, InGroup), seen.Single("graft.leader.changes"));
        });

    [Fact]
    public void A_write_is_traced_below_its_caller() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            List<Activity> ended = [];
            using var caller = new Activity("caller");
            caller.Start();
            using var listener = new ActivityListener
            {
                ShouldListenTo = static source => source.Name == GroupMeters.SourceName,
                Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                    options.Parent.TraceId == caller.TraceId
                        ? ActivitySamplingResult.AllData
                        : ActivitySamplingResult.None,
                ActivityStopped = activity =>
                {
                    if (activity.TraceId == caller.TraceId)
                    {
                        ended.Add(activity);
                    }
                },
            };
            ActivitySource.AddActivityListener(listener);

            Task<string> write = cluster.Leader.WriteAsync("a");
            Assert.Same(caller, Activity.Current);
            await write;

            Activity traced = Assert.Single(ended);
            Assert.Equal("graft.write", traced.OperationName);
            Assert.Equal(caller.SpanId, traced.ParentSpanId);
            Assert.Equal(["appended", "committed"], traced.Events.Select(each => each.Name));
            Assert.Equal("committed", traced.GetTagItem("graft.outcome"));
            Assert.Equal(ActivityStatusCode.Ok, traced.Status);
        });

    [Fact]
    public void Changes_are_logged_and_an_idle_group_is_silent() => TestCluster.Play(3, async cluster =>
        {
            TestLog[] logs = [.. cluster.Nodes.Select(static node => (TestLog)(node.Logger = new TestLog()))];
            await cluster.StartAllAsync();
            await cluster.DelayAsync(3000);
            Assert.All(logs, log => Assert.NotEqual(0, log.Count(1205)));
            int leader = cluster.Nodes.IndexOf(cluster.Leader);
            Assert.Equal(1, logs[leader].Count(1201));
            Array.ForEach(logs, log => log.Lines.Clear());

            await cluster.DelayAsync(60_000);
            Assert.All(logs, log => Assert.Empty(log.Lines));

            TestNode old = cluster.Leader;
            cluster.Isolate(old);
            await cluster.UntilAsync(() =>
                cluster.Nodes.Any(node => node != old && node.Actor.View.Role == Role.Leader)
            );
            await cluster.UntilAsync(() => old.Actor.View.Leader is null);
            await cluster.DelayAsync(100);
            Assert.Equal(1, logs[leader].Count(1202));
            Assert.Equal(1, logs.Sum(log => log.Count(1201)));
            Assert.NotEqual(0, logs.Sum(log => log.Count(1204)));

            // The reported duration must not include the time that the group was quiesced.
            Assert.All(logs.SelectMany(static log => log.Lines).Where(static line => line.Id == 1204), static line =>
                Assert.Matches("for [0-9]{1,4} ms", line.Text)
            );
        });

    [Fact]
    public void Rejections_are_logged_at_most_once_per_second() =>
        TestCluster.Play(
            1,
            async cluster =>
            {
                var log = new TestLog();
                cluster.Nodes[0].Logger = log;
                await cluster.StartAllAsync();

                await RefuseAsync(cluster, 100);
                Assert.Equal(1, log.Count(1213));
                await cluster.DelayAsync(1100);
                await RefuseAsync(cluster, 1);

                Assert.Equal(2, log.Count(1213));
                Assert.Contains(
                    "Similar messages suppressed: 99.",
                    log.Lines.Last(line => line.Id == 1213).Text,
                    StringComparison.Ordinal
                );
            },
            settings: new GroupSettings { QueuedBytesMax = 3 }
        );

    [Fact]
    public void A_slow_state_machine_is_written_to_the_log() => TestCluster.Play(1, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes[0].Logger = log;
            await cluster.StartAllAsync();
            var gate = new TaskCompletionSource();
            cluster.Leader.Machine.Gate = gate.Task;
            Task<string> slow = cluster.Leader.WriteAsync("slow");
            await cluster.DelayAsync(1500);
            Assert.Equal(0, log.Count(1212));

            gate.SetResult();
            await slow;
            await cluster.DelayAsync(10);

            Assert.Equal(1, log.Count(1212));
        });

    [Fact]
    public void Disk_and_link_problems_are_logged_with_details() => TestCluster.Play(1, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes[0].Logger = log;
            await cluster.StartAllAsync();
            await cluster.DelayAsync(10);
            log.Lines.Clear();
            NodeEvents events = cluster.Leader.Runtime.Events!;

            events.Flushed(new FlushReport(TimeSpan.FromMilliseconds(100), 10, 1, 1));
            events.Flushed(new FlushReport(TimeSpan.FromMilliseconds(350), 4711, 1, 1));
            events.Flushed(new FlushReport(TimeSpan.FromMilliseconds(400), 4712, 1, 1));
            events.DiskFull(TestCluster.Group);
            events.DiskHealed(TestCluster.Group);
            events.LinkRefused(new NodeId(9), new HelloRefusal(RefusalCode.OtherCluster, 17, 42, "It's another's."));
            await cluster.DelayAsync(10);

            Assert.Equal([1211, 1209, 1210, 1303], log.Lines.Select(static line => line.Id));
            Assert.Contains("4711 bytes to the log took 350 ms", log.Lines[0].Text, StringComparison.Ordinal);
            Assert.Contains("local value 17, remote value 42", log.Lines[3].Text, StringComparison.Ordinal);
        });

    [Fact]
    public void A_notice_is_suppressed_only_by_one_of_its_kind_and_group() => TestCluster.Play(1, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes[0].Logger = log;
            await cluster.StartAllAsync();
            NodeEvents events = cluster.Leader.Runtime.Events!;

            events.Noted(TestCluster.Group, "Failed to fetch snapshot 7.");
            events.Noted(TestCluster.Group, "Failed to fetch snapshot 8.");
            events.Noted(TestCluster.Group, "The log continues without an index gap.");
            events.Noted(new GroupId(99), "The log continues without an index gap.");
            await cluster.DelayAsync(10);

            Assert.Equal(3, log.Count(1220));
        });

    [Fact]
    public void A_shortage_of_copies_that_returns_is_logged_again() => TestCluster.Play(1, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes[0].Logger = log;
            await cluster.StartAllAsync();
            NodeEvents events = cluster.Leader.Runtime.Events!;

            for (int change = 0; change < 9; change++)
            {
                events.CopiesChanged(TestCluster.Group, change % 2 == 0 ? default(CopyShortage) : null);
            }

            await cluster.DelayAsync(10);

            Assert.Equal(
                [1217, 1218, 1217],
                log.Lines.Select(static line => line.Id).Where(static id => id is 1217 or 1218)
            );
        });

    [Fact]
    public void Link_changes_are_logged_with_node_names_and_ids() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Configure = (name, options) =>
                (options.Logger, options.Name) = (name == "a" ? log : null, name == "b" ? null : $"node-{name}");
            await world.StartThreeAsync();
            await world.World.UntilAsync(() => log.Count(1301) == 2, "both are connected");
            string gone = $"{world.Nodes["c"].Id}";

            // A node's name is replicated through the log after it has joined.
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            await world.StopAsync("c");
            await world.World.UntilAsync(() => log.Count(1302) > 0, "the link is down");

            int line = log.Lines.FindIndex(static line => line.Id == 1302);
            Assert.StartsWith("node-a lost the connection to node-c: ", log.Lines[line].Text, StringComparison.Ordinal);
            Assert.Contains($"Peer={gone}", log.Fields[line], StringComparison.Ordinal);
            Assert.Contains(log.Lines, static line => line.Text == "node-a is connected to b:4001.");
        });

    [Fact]
    public void A_snapshot_is_written_to_the_log_and_counted() => TestCluster.Play(1, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes[0].Logger = log;
            await cluster.StartAllAsync();
            await cluster.Leader.WriteAsync("a");
            using var seen = new TestMeterListener(cluster.Leader.Runtime.Meters);

            await cluster.Leader.Actor.TakeSnapshotAsync();
            await cluster.DelayAsync(10);

            Assert.Equal(1, log.Count(1206));
            Assert.Equal((1, InGroup), seen.Single("graft.snapshots.taken"));
        });

    [Fact]
    public void The_touch_token_stays_live_in_a_healthy_group() => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.UntilLeaderAsync();
            CancellationToken[] tokens = [.. cluster.Nodes.Select(static node => node.Actor.TouchToken)];

            await cluster.DelayAsync(30_000);

            Assert.All(tokens, token => Assert.False(token.IsCancellationRequested));
        });

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(true, 10_000)]
    [InlineData(false, 10_000)]
    public void Isolation_cancels_the_touch_token(bool isLeader, int restsFor) => TestCluster.Play(3, async cluster =>
        {
            await cluster.StartAllAsync();
            await cluster.UntilLeaderAsync();
            await cluster.DelayAsync(restsFor);
            TestNode lone = cluster.Nodes.First(node => node == cluster.Leader == isLeader);
            CancellationToken touch = lone.Actor.TouchToken;
            Assert.False(touch.IsCancellationRequested);

            cluster.Isolate(lone);
            TimeSpan cut = cluster.World.Time.Elapsed;
            await cluster.UntilAsync(() => touch.IsCancellationRequested);
            Assert.True(
                cluster.World.Time.Elapsed - cut <= (T * 1.5) + TimeSpan.FromMilliseconds(20),
                $"{cluster.World.Time.Elapsed - cut}"
            );
            Assert.True(lone.Actor.TouchToken.IsCancellationRequested);

            cluster.Isolate(lone, isCut: false);
            await cluster.UntilAsync(() => !lone.Actor.TouchToken.IsCancellationRequested);
            Assert.True(touch.IsCancellationRequested);
        });

    [Fact]
    public void Stopping_cancels_the_touch_token() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            CancellationToken touch = cluster.Leader.Actor.TouchToken;
            Assert.False(touch.IsCancellationRequested);

            await cluster.Leader.StopAsync();
            await cluster.UntilAsync(() => touch.IsCancellationRequested);
        });

    private static async Task RefuseAsync(TestCluster cluster, int times)
    {
        for (int i = 0; i < times; i++)
        {
            await Assert.ThrowsAsync<OverloadedException>(() => cluster.Leader.WriteAsync("too much"));
        }

        await cluster.DelayAsync(10);
    }
}
