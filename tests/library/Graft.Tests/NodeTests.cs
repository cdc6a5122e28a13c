using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

public sealed class NodeTests
{
    [Fact]
    public void Joined_nodes_reach_the_same_state() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();

            for (int i = 0; i < 20; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, $"c{i}");
            }

            await world.World.UntilAsync(
                () => world.Machines.Values.All(machine => machine.Applied.Count == 20),
                "all have applied all"
            );
            Assert.All(world.Machines.Values, machine => Assert.Equal(world.Machines["a"].Applied, machine.Applied));
            Assert.All(world.Nodes.Values, node => Assert.Equal(world.Leader.Cluster, node.Cluster));
        });

    [Fact]
    public void Any_node_takes_a_write_and_answers_a_linearizable_read() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();

            int count = 0;
            foreach (GraftNode node in world.Nodes.Values)
            {
                string written = $"by {node.Id}";
                Assert.Equal($"{++count}:{written}", await MemoryCluster.WriteAsync(node, written));
                Assert.All(world.Nodes.Values, each => Assert.NotNull(each));
                foreach (GraftNode reader in world.Nodes.Values)
                {
                    Assert.EndsWith(written, await MemoryCluster.ReadAsync(reader), StringComparison.Ordinal);
                }
            }
        });

    [Fact]
    public void A_graceful_leader_stop_hands_over_and_writes_continue() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string leader = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            await MemoryCluster.WriteAsync(world.Leader, "before");

            await world.StopAsync(leader);
            TimeSpan stopped = world.World.Time.Elapsed;
            GraftNode other = world.Nodes.Values.First();
            await MemoryCluster.WriteAsync(other, "after");

            Assert.True(
                world.World.Time.Elapsed - stopped < TimeSpan.FromMilliseconds(200),
                $"{world.World.Time.Elapsed - stopped} without writes."
            );
        });

    // Found by randomized full-node simulation: the first message to a node was dropped, losing the votes of a first
    // election.
    [Fact]
    public void Leadership_passes_to_a_node_that_has_never_spoken_to_the_other_followers() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.StartAsync("d", "a", "b");
            GraftNode last = await world.StartAsync("e", "a", "b");
            await world.StopAsync("c");

            TransferResult result = await world
                .Leader.Group()
                .TransferLeadershipAsync(last.Id, default, CancellationToken.None);

            Assert.Equal(TransferOutcome.Succeeded, result.Outcome);
        });

    [Fact]
    public void Any_node_can_request_a_leadership_transfer() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            foreach (GraftNode asked in world.Nodes.Values)
            {
                GraftNode before = world.Leader;
                GraftNode target = world.Nodes.Values.First(node => node != before);

                TransferResult result = await asked
                    .Group()
                    .TransferLeadershipAsync(target.Id, default, CancellationToken.None);

                Assert.Equal(new TransferResult(target.Id, TransferOutcome.Succeeded), result);
                await world.World.UntilAsync(
                    () => world.Nodes.Values.All(node => node.Group().Leader == target.Id),
                    "everybody follows it"
                );
            }

            GraftNode leader = world.Leader;
            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                world
                    .Nodes.Values.First(node => node != leader)
                    .Group()
                    .TransferLeadershipAsync(leader.Id, default, CancellationToken.None)
            );
            Assert.Contains("is already the leader", refused.Message, StringComparison.Ordinal);
            Assert.Same(leader, world.Leader);
        });

    [Fact]
    public void A_restarted_node_keeps_its_identity() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "one");
            NodeId before = world.Nodes["c"].Id;
            await world.StopAsync("c");
            await MemoryCluster.WriteAsync(world.Nodes["a"], "two");

            GraftNode again = await world.StartAsync("c", "a");

            Assert.Equal(before, again.Id);
            Assert.Equal("one,two", await MemoryCluster.ReadAsync(again));
            Assert.Equal(3, again.Group().Members.Members.Length);
        });

    [Fact]
    public void A_forwarded_write_applies_once_if_its_reply_is_lost() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string leader = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            string follower = world.Nodes.Keys.First(name => name != leader);
            await MemoryCluster.WriteAsync(world.Nodes[follower], "first");

            for (int i = 0; i < 10; i++)
            {
                Task<string> write = MemoryCluster.WriteAsync(world.Nodes[follower], $"c{i}");
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(i));
                world.Network.Reset(leader, follower);
                await write;
            }

            Assert.Equal(11, world.Machines[leader].Applied.Count);
        });

    // The leader is deposed by nodes it cannot reach. It still answers pings but never learns of the new term.
    [Theory]
    [InlineData(true)]
    [InlineData(false)] // the node has not yet opened its session with the group
    public void A_forwarded_write_follows_a_new_leader(bool hasWritten) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.StartAsync("d", "a");
            await world.StartAsync("e", "a");
            string deposed = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            string[] others = [.. world.Nodes.Keys.Where(name => name != deposed)];
            GraftNode node = world.Nodes[others[0]];
            if (hasWritten)
            {
                await MemoryCluster.WriteAsync(node, "first");
            }

            foreach (string other in others[1..])
            {
                world.Network.Cut(deposed, other);
            }

            TimeSpan began = world.World.Time.Elapsed;
            Task<MembersView> listing = node.Group().Roster.ListNowAsync();
            Task<MembersChanged> changing = node.Group()
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.AddLearner(new NodeId(9)))
                    {
                        Addresses = [(new NodeId(9), MemoryCluster.At("x"))],
                    }
                );
            Assert.EndsWith(":x", await MemoryCluster.WriteAsync(node, "x"), StringComparison.Ordinal);
            await listing;
            try
            {
                await changing;
            }
            catch (UnknownOutcomeException)
            {
                // The old leader had started the change, so an unknown outcome is valid too.
            }

            Assert.True(
                world.World.Time.Elapsed - began < TimeSpan.FromSeconds(3),
                $"{world.World.Time.Elapsed - began}"
            );

            // The result came from the leader. This node applies the write once it learns of the commit.
            await MemoryCluster.ReadAsync(node);
            Assert.Single(world.Machines[others[0]].Applied, "x");
        });

    [Fact]
    public void A_removed_member_stays_out_and_the_others_continue() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string leader = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            string gone = world.Nodes.Keys.First(name => name != leader);

            await world
                .Leader.Group()
                .ChangeMembersAsync(Graft.Consensus.MembershipChange.None.Remove(world.Nodes[gone].Id));
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal(2, world.Leader.Group().Members.Members.Length);
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(world.Leader, "x"));
            Assert.Empty(world.Machines[gone].Applied);
        });

    // Found during recovery from quorum loss: a node failed when its leader overwrote entries that it had loaded from
    // disk.
    [Fact]
    public void A_restarted_node_drops_the_end_of_its_log_that_its_leader_lacks() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "kept");
            string deposed = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            foreach (string other in world.Nodes.Keys.Where(name => name != deposed))
            {
                world.Network.Cut(deposed, other);
            }

            for (int i = 0; i < 3; i++)
            {
                await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                    MemoryCluster.WriteAsync(
                        world.Nodes[deposed],
                        $"lost{i}",
                        new WriteOptions { Timeout = TimeSpan.FromMilliseconds(20) }
                    )
                );
            }

            await world.StopAsync(deposed);
            foreach (GraftNode other in world.Nodes.Values)
            {
                await MemoryCluster.WriteAsync(other, "won");
            }

            foreach (string other in world.Nodes.Keys)
            {
                world.Network.Heal(deposed, other);
            }

            GraftNode back = await world.StartAsync(deposed, "a", "b", "c");
            await world.World.UntilAsync(
                () => world.Machines[deposed].Applied.Count == 3 || back.Failed.IsCompleted,
                "it has what the others have"
            );

            Assert.False(back.Failed.IsCompleted, back.Failed.IsCompleted ? (await back.Failed)?.ToString() : "");
            Assert.Equal("kept,won,won", await MemoryCluster.ReadAsync(back));
        });

    [Fact]
    public void An_unknown_outcome_is_resolved_by_the_log() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            string leader = world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;
            GraftNode old = world.Nodes[leader];
            foreach (string other in world.Nodes.Keys.Where(name => name != leader))
            {
                world.Network.Cut(leader, other);
            }

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                MemoryCluster.WriteAsync(old, "lost", new WriteOptions { Timeout = TimeSpan.FromSeconds(1) })
            );
            await MemoryCluster.WriteAsync(world.Nodes.First(pair => pair.Key != leader).Value, "won");
            foreach (string other in world.Nodes.Keys.Where(name => name != leader))
            {
                world.Network.Heal(leader, other);
            }

            RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
                old.Group().ResolveAsync(unknown.Write).AsTask()
            );
            Assert.Equal(RejectReason.Superseded, rejected.Reason);
        });

    // Found by stopping processes during writes: an already fetched snapshot was abandoned.
    [Fact]
    public void A_node_takes_one_snapshot_after_another_and_stops_in_order() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            GraftNode founder = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(founder, "one");
            await founder.Group().TakeSnapshotAsync();
            GraftNode late = await world.StartAsync("b", "a");
            await world.StartAsync("c", "a");
            await world.World.UntilAsync(() => world.Machines["b"].Applied.Count == 1, "the first snapshot is there");

            world.Network.Cut("a", "b");
            world.Network.Cut("c", "b");
            await MemoryCluster.WriteAsync(founder, "two");
            await founder.Group().TakeSnapshotAsync();
            world.Network.Heal("a", "b");
            world.Network.Heal("c", "b");
            await world.World.UntilAsync(
                () => world.Machines["b"].Applied.Count == 2 || late.Failed.IsCompleted,
                "the second snapshot is there"
            );
            Assert.False(late.Failed.IsCompleted, "The node has failed.");

            await world.StopAsync("b");
            Assert.Null(await late.Failed);
        });
}
