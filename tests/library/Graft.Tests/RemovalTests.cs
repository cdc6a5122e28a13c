using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests what a node knows about its own removal after a restart.</summary>
public sealed class RemovalTests
{
    private static readonly NodeIdentity Identity = new(new ClusterId(7), new NodeId(5));

    [Fact]
    public void A_removal_is_remembered_across_restarts_without_peers() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            await world.Leader.Group().Roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            LogIndex index = (await gone.Removed).Index;
            string[] names = [.. world.Nodes.Keys];
            foreach (string each in names)
            {
                await world.StopAsync(each);
            }

            GraftNode back = await world.StartAsync(name);

            Assert.Equal(NodeOrigin.Removed, back.Origin);
            Assert.Equal((index, false), ((await back.Removed).Index, (await back.Removed).ShallStop));
            Assert.Equal(
                RejectReason.Removed,
                (await Assert.ThrowsAsync<RejectedException>(() => MemoryCluster.WriteAsync(back, "x"))).Reason
            );

            // The read must fail immediately, not at its timeout.
            long before = world.World.Time.GetTimestamp();
            ReadFailedException unread = await Assert.ThrowsAsync<ReadFailedException>(() =>
                MemoryCluster.ReadAsync(back)
            );
            Assert.Equal(RejectReason.Removed, unread.Reason);
            Assert.Contains(
                $"by the configuration at index {index}. Send the request to a current member",
                unread.Message,
                StringComparison.Ordinal
            );
            Assert.InRange(world.World.Time.GetElapsedTime(before), TimeSpan.Zero, TimeSpan.FromSeconds(1));
        });

    [Fact]
    public void A_node_that_was_removed_while_it_was_away_knows_it_when_it_is_up() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            await world.StopAsync(name);
            await world.Leader.Group().ChangeMembersAsync(MembershipChange.None.Remove(gone.Id));

            GraftNode back = await world.StartAsync(name);

            Assert.Equal(NodeOrigin.Removed, back.Origin);
            Assert.True(back.Removed.IsCompleted);
        });

    [Fact]
    public void A_write_that_waits_for_a_leader_fails_when_the_node_learns_of_its_removal() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftNode gone = world.Nodes["c"];
            world.Network.Cut("c", "a");
            world.Network.Cut("c", "b");
            await world.Leader.Group().ChangeMembersAsync(MembershipChange.None.Remove(gone.Id));
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));
            Task write = MemoryCluster.WriteAsync(gone, "x", new WriteOptions { Timeout = TimeSpan.FromMinutes(4) });
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            Assert.Equal(1, Assert.Single((await gone.StatusAsync()).Groups).Pending.WritesHeld);

            world.Network.Heal("c", "a");
            world.Network.Heal("c", "b");
            await gone.Removed;
            await world.World.DelayAsync(TimeSpan.FromSeconds(2));

            Assert.True(write.IsCompleted);
            Assert.Equal(RejectReason.Removed, (await Assert.ThrowsAsync<RejectedException>(() => write)).Reason);
        });

    // Seed 10092 of the full-node simulation: the bootstrap node has no seeds, and its log lists only nodes that are
    // also gone.
    [Fact]
    public void A_node_learns_of_its_removal_from_its_join_seeds() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            NodeId[] first = [.. world.Nodes.Values.Select(static node => node.Id)];
            await world.StopAsync("a");
            GraftNode successor = await world.StartAsync("d", "b", "c");
            await world.Leader.Group().ChangeMembersAsync(MembershipChange.None.Promote(successor.Id));
            await world
                .Leader.Group()
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.Remove(first[0]).Remove(first[1]).Remove(first[2]))
                );
            await world.World.UntilAsync(() => successor.Group().IsLeader, "the one that came last leads alone");
            await world.StopAsync("b");
            await world.StopAsync("c");

            GraftNode back = await world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromMinutes(2));
            Assert.False(back.Removed.IsCompleted);
            await world.StopAsync("a");
            back = await world.StartAsync("a", "d");

            await world.World.UntilAsync(() => back.Removed.IsCompleted, "it knows that it was removed");
        });

    // Seed 1412 of the full-node simulation: a witness replied first, and a witness knows no addresses.
    [Fact]
    public void A_witness_alone_can_tell_a_node_of_its_removal() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            NodeId[] first = [.. world.Nodes.Values.Select(static node => node.Id)];
            await world.StopAsync("a");
            world.Configure = static (name, options) =>
                options.JoinAs = name == "w" ? MemberKind.Witness : MemberKind.Voter;
            foreach (string name in (string[])["d", "e", "w"])
            {
                // Beside a silent voter, a new node gets its vote only from the operator.
                GraftNode added = await world.StartAsync(name, "b", "c");
                await world.Leader.Group().ChangeMembersAsync(MembershipChange.None.Promote(added.Id));
            }

            await world
                .Leader.Group()
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.Remove(first[0]).Remove(first[1]).Remove(first[2]))
                );
            await world.StopAsync("b");
            await world.StopAsync("c");

            GraftNode back = await world.StartAsync("a", "w");

            await world.World.UntilAsync(() => back.Removed.IsCompleted, "it knows that it was removed");
        });

    // Seed 10115 of the full-node simulation: the node had recorded its removal but still considered itself a member.
    [Fact]
    public void A_node_detects_its_removal_from_its_own_log_at_startup() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => pair.Value.Group().IsLeader);

            // Skip the leadership transfer, as for a node that became leader in the middle of the change.
            await gone
                .Runtime.Find(GraftNode.DefaultGroup)!
                .ChangeMembersAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            await gone.Removed;
            Assert.False(gone.Group().Members.Contains(gone.Id));
            foreach (string each in world.Nodes.Keys.ToArray())
            {
                await world.StopAsync(each);
            }

            GraftNode back = await world.StartAsync(name);

            Assert.Equal(NodeOrigin.Removed, back.Origin);
        });

    // Seed 90106 of the full-node simulation: a newly added node restarted, and a member that had not seen the change
    // either reported it as a non-member.
    [Fact]
    public void A_newly_added_node_trusts_only_the_leader_about_its_removal()
    {
        (NodeId leader, NodeId behind, NodeId taken) = (new NodeId(1), new NodeId(2), new NodeId(4));
        Membership before = Membership.Of(1, 2, 3);
        GroupInfo said = new(new Term(7), leader, new LogIndex(170), new LogIndex(161), before, []);

        Assert.False(RemovalSearch.Settles(said, behind, taken, before, new LogIndex(150)));
        Assert.True(RemovalSearch.Settles(said, leader, taken, before, new LogIndex(150)));
        Assert.True(RemovalSearch.Settles(said, behind, taken, Membership.Of(1, 2, 4), new LogIndex(150)));
        Assert.False(RemovalSearch.Settles(said, leader, taken, before, new LogIndex(162)));
    }

    [Fact]
    public void A_node_does_not_believe_an_uncommitted_removal() =>
        MemoryCluster.Play(async world =>
        {
            // A learner's removal needs no joint configuration, which would still list it.
            world.Configure = static (name, options) =>
                options.JoinAs = name == "c" ? MemberKind.Learner : MemberKind.Voter;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Nodes["a"], "x");
            world.Silence("b");
            GraftNode kept = world.Nodes["c"];
            GraftGroup leader = world.Nodes["a"].Group();
            world.Network.Cut("a", "c");
            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                leader.ChangeMembersAsync(MembershipChange.None.Remove(kept.Id))
            );
            Assert.False(leader.Members.Contains(kept.Id));

            world.Network.Reset("a", "c");
            world.Network.Heal("a", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(30));

            Assert.False(kept.Removed.IsCompleted);
        });

    [Fact]
    public void A_readded_node_is_a_member_after_a_restart() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            Roster roster = world.Leader.Group().Roster;
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            await gone.Removed;
            await roster.ChangeNowAsync(
                new MembersRequest(MembershipChange.None.Add(gone.Id))
                {
                    Addresses = [(gone.Id, MemoryCluster.At(name))],
                }
            );
            await world.World.UntilAsync(
                () => gone.Group().Members.Find(gone.Id) is { Role: MemberRole.Voter },
                "it's a voter again"
            );

            await world.StopAsync(name);
            GraftNode back = await world.StartAsync(name);

            Assert.Equal(NodeOrigin.Known, back.Origin);
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(back, "x"));
            Assert.False(back.Removed.IsCompleted);
        });

    [Fact]
    public void The_removal_marker_is_deleted_when_the_node_is_readded() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            Roster roster = world.Leader.Group().Roster;
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            await gone.Removed;
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.True(world.Disks[name].FileExists("removed"));

            await roster.ChangeNowAsync(
                new MembersRequest(MembershipChange.None.Add(gone.Id))
                {
                    Addresses = [(gone.Id, MemoryCluster.At(name))],
                }
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.False(world.Disks[name].FileExists("removed"));
        });

    // The node may be re-added before its next poll and never notice its removal, but its name was deleted anyway.
    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    public void A_readded_node_announces_its_name(int pause) =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (name, options) => options.Name = $"called-{name}";
            await world.StartThreeAsync();
            (string name, GraftNode gone) = world.Nodes.First(static pair => !pair.Value.Group().IsLeader);
            Roster roster = world.Leader.Group().Roster;
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await roster.ChangeNowAsync(new MembersRequest(MembershipChange.None.Remove(gone.Id)));
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(pause));
            await roster.ChangeNowAsync(
                new MembersRequest(MembershipChange.None.Add(gone.Id))
                {
                    Addresses = [(gone.Id, MemoryCluster.At(name))],
                }
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(
                $"called-{name}",
                (await roster.ListAsync(cancellation: TestContext.Current.CancellationToken)).Find(gone.Id)?.Name
            );
        });

    [Fact]
    public void An_explicitly_announced_address_is_not_overwritten() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftNode node = world.Nodes.First(static pair => !pair.Value.Group().IsLeader).Value;
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            await world.Leader.Group().AnnounceAsync(node.Id, MemoryCluster.At("elsewhere"));
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            MembersView members = await world
                .Leader.Group()
                .Roster.ListAsync(cancellation: TestContext.Current.CancellationToken);
            Assert.Equal(MemoryCluster.At("elsewhere").ToString(), members.Find(node.Id)?.Address);
        });

    [Fact]
    public void A_removal_marker_is_read_only_by_the_node_that_wrote_it()
    {
        var disk = new MemoryDisk();
        Assert.Empty(RemovalMarker.Read(disk, Identity));
        var removal = new RemovedCall(new LogIndex(77), ShallStop: false, [(new NodeId(6), "n6:4001")]);
        RemovalMarker.Write(disk, Identity, new SortedDictionary<GroupId, RemovedCall>());
        RemovalMarker.Write(
            disk,
            Identity,
            new SortedDictionary<GroupId, RemovedCall> { [new GroupId(1)] = removal, [new GroupId(9)] = removal }
        );

        SortedDictionary<GroupId, RemovedCall> read = RemovalMarker.Read(disk, Identity);

        Assert.Equal([new GroupId(1), new GroupId(9)], read.Keys);
        Assert.All(read.Values, each =>
            Assert.Equal((removal.Index, removal.Successors.Single()), (each.Index, each.Successors.Single()))
        );
        Assert.Empty(RemovalMarker.Read(disk, Identity with { Node = new NodeId(6) }));
        RemovalMarker.Delete(disk);
        Assert.Empty(RemovalMarker.Read(disk, Identity));
    }

    [Fact]
    public void A_corrupt_removal_marker_is_ignored()
    {
        var disk = new MemoryDisk();
        RemovalMarker.Write(
            disk,
            Identity,
            new SortedDictionary<GroupId, RemovedCall> { [new GroupId(1)] = new(new LogIndex(77), false, []) }
        );
        using IDiskFile file = disk.Open("removed", DiskAccess.ReadWrite);
        byte[] note = new byte[file.Length];
        Assert.Equal(note.Length, file.Read(note, 0));
        for (int i = 0; i < note.Length; i++)
        {
            byte right = note[i];
            file.Write([(byte)(right ^ 0x10)], i);
            Assert.Empty(RemovalMarker.Read(disk, Identity));
            file.Write([right], i);
        }

        Assert.Single(RemovalMarker.Read(disk, Identity));
        file.SetLength(note.Length - 1);
        Assert.Empty(RemovalMarker.Read(disk, Identity));
    }
}
