using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests <see cref="GraftNode.WatchAsync"/>.</summary>
public sealed class EventStreamTests
{
    [Fact]
    public void A_stream_starts_with_the_leader_reports_its_change_and_ends_with_the_node() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (NodeId a, NodeId c) = (world.Nodes["a"].Id, world.Nodes["c"].Id);
            List<NodeEvent> events = [];
            Task reading = CollectAsync(world.Nodes["b"], events);

            await world.Leader.Group().TransferLeadershipAsync(c, default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.StopAsync("b");
            await reading;

            Assert.Equal(
                [a, c],
                events.OfType<LeaderChangedEvent>().Select(static each => each.Leader).OfType<NodeId>()
            );
            Assert.Empty(events.OfType<PeerUnreachableEvent>());
        });

    [Fact]
    public void Members_are_reported_when_they_are_added_promoted_and_removed() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            List<NodeEvent> events = [];
            List<NodeEvent> own = [];
            _ = CollectAsync(world.Nodes["b"], events);
            world.Configure = static (_, options) => options.JoinAs = MemberKind.Learner;

            NodeId d = (await world.StartAsync("d", "a")).Id;
            _ = CollectAsync(world.Nodes["d"], own);
            foreach (
                MembershipChange change in (MembershipChange[])
                    [MembershipChange.None.Promote(d), MembershipChange.None.Remove(d)]
            )
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                await world.Leader.Group().ChangeMembersAsync(change);
            }

            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            await world.StopAsync("d");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal(new Member(d, MemberRole.Learner), Assert.Single(events.OfType<MemberAddedEvent>()).Member);
            Assert.Contains(events, each =>
                each is MemberRoleChangedEvent { Member.Role: MemberRole.Voter } changed && changed.Member.Id == d
            );
            Assert.Equal(d, Assert.Single(events.OfType<MemberRemovedEvent>()).Node);
            Assert.Equal(d, Assert.Single(own.OfType<MemberRemovedEvent>()).Node);
            Assert.Empty(events.OfType<PeerUnreachableEvent>());
        });

    [Fact]
    public void An_uncommitted_membership_change_is_not_reported() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftNode leader = world.Leader;
            List<NodeEvent> events = [];
            _ = CollectAsync(leader, events);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            world.Network.Cut("a", "b");
            world.Network.Cut("a", "c");

            var learner = new MembersRequest(MembershipChange.None.AddLearner(new NodeId(9))) { Force = true };
            await Assert.ThrowsAnyAsync<GraftException>(() =>
                leader.Group().Roster.ChangeNowAsync(learner, TimeSpan.FromSeconds(2))
            );

            Assert.Equal(4, leader.Group().Members.Members.Length);
            Assert.Empty(events.OfType<MemberAddedEvent>());
        });

    [Fact]
    public void An_outage_is_reported_once_and_so_are_the_snapshots_that_repair_it() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            await world.StartThreeAsync();
            NodeId c = world.Nodes["c"].Id;
            List<NodeEvent> events = [];
            List<NodeEvent> late = [];
            List<NodeEvent> onC = [];
            _ = CollectAsync(world.Nodes["a"], events);
            _ = CollectAsync(world.Nodes["c"], onC);

            world.Silence("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            _ = CollectAsync(world.Nodes["a"], late);
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            EntryId last = await world.Nodes["a"].Group().TakeSnapshotAsync();
            world.Network.Heal("c", "a");
            world.Network.Heal("c", "b");
            await world.World.UntilAsync(() => onC.OfType<SnapshotInstalledEvent>().Any(), "c installs the snapshot");

            Assert.All((List<NodeEvent>[])[events, late], seen =>
                Assert.Collection(
                    seen,
                    static first => Assert.IsType<LeaderChangedEvent>(first),
                    lost => Assert.Equal(c, Assert.IsType<PeerUnreachableEvent>(lost).Peer),
                    taken => Assert.Equal(last, Assert.IsType<SnapshotTakenEvent>(taken).Last),
                    back => Assert.Equal(c, Assert.IsType<PeerReachableEvent>(back).Peer)
                )
            );
            Assert.Equal(last, Assert.Single(onC.OfType<SnapshotInstalledEvent>()).Last);
            Assert.Empty(onC.OfType<SnapshotTakenEvent>());
        });

    [Fact]
    public async Task A_slow_reader_loses_the_oldest_events_and_learns_how_many()
    {
        var broadcaster = new EventBroadcaster();
        await using IAsyncEnumerator<NodeEvent> reader = broadcaster
            .ReadAsync(CancellationToken.None)
            .GetAsyncEnumerator(CancellationToken.None);
        ValueTask<bool> first = reader.MoveNextAsync();
        broadcaster.Publish(new SnapshotTakenEvent(default, default, 0));
        Assert.True(await first);

        for (int i = 1; i <= EventBroadcaster.Capacity + 5; i++)
        {
            broadcaster.Publish(new SnapshotTakenEvent(default, default, i));
        }

        broadcaster.Complete();
        List<NodeEvent> rest = [];
        while (await reader.MoveNextAsync())
        {
            rest.Add(reader.Current);
        }

        Assert.Equal(5, Assert.IsType<EventsDroppedEvent>(rest[0]).Count);
        Assert.Equal(
            Enumerable.Range(6, EventBroadcaster.Capacity),
            rest.Skip(1).Select(static each => (int)((SnapshotTakenEvent)each).Bytes)
        );
    }

    [Fact]
    public async Task Cancellation_ends_a_waiting_reader()
    {
        using var stop = new CancellationTokenSource();
        await using IAsyncEnumerator<NodeEvent> reader = new EventBroadcaster()
            .ReadAsync(CancellationToken.None)
            .GetAsyncEnumerator(stop.Token);
        Task<bool> waiting = reader.MoveNextAsync().AsTask();

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    internal static async Task CollectAsync(GraftNode node, List<NodeEvent> events)
    {
        await foreach (NodeEvent change in node.WatchAsync(CancellationToken.None))
        {
            events.Add(change);
        }
    }
}
