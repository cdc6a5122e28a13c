using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>A node that hits a fatal error stops entirely, and the others continue without it.</summary>
public sealed class FailedNodeTests
{
    private static readonly GroupId Ninth = new(9);

    [Fact]
    public void A_failed_leader_of_quiesced_groups_is_replaced() =>
        MemoryCluster.Play(async world =>
        {
            var broken = new InvalidOperationException("The program can't make it.");
            string failing = "b";
            bool isBroken = false;
            world.Others = (name, _) =>
                name != failing ? new TestMachine()
                : isBroken ? throw broken
                : null;
            world.Configure = (name, options) =>
            {
                if (name == "a")
                {
                    options.Groups.Add(Ninth);
                }
            };
            await world.StartThreeAsync();
            GraftNode node = world.Nodes[failing];
            await world.Leader.Group().TransferLeadershipAsync(node.Id, cancellation: CancellationToken.None);
            await MemoryCluster.WriteAsync(node, "before");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.True(node.Group().IsLeader);

            // A peer sends a message for a group whose state machine the application cannot create.
            isBroken = true;
            await world
                .Nodes["a"]
                .Group(Ninth)
                .Roster.ChangeNowAsync(
                    new MembersRequest(MembershipChange.None.AddLearner(node.Id))
                    {
                        Addresses = [(node.Id, MemoryCluster.At(failing))],
                    }
                );
            Assert.Same(broken, await node.Failed);

            TimeSpan failed = world.World.Time.Elapsed;
            await world.World.UntilAsync(
                () => world.Nodes.Any(pair => pair.Key != failing && pair.Value.Group().IsLeader),
                "another leads"
            );
            Assert.True(
                world.World.Time.Elapsed - failed < TimeSpan.FromSeconds(3),
                $"{world.World.Time.Elapsed - failed}"
            );
            Assert.Equal("2:after", await MemoryCluster.WriteAsync(world.Nodes["a"], "after"));
            Assert.Equal(
                RejectReason.Stopping,
                (await Assert.ThrowsAsync<RejectedException>(() => MemoryCluster.WriteAsync(node, "nowhere"))).Reason
            );
            Assert.False(node.Group().IsLeader && !node.Group().Leadership.IsCancellationRequested);
        });

    [Fact]
    public void Forwarding_detects_a_leader_whose_group_has_stopped() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "before");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            GraftNode leader = world.Leader;
            leader.Runtime.Find(GraftNode.DefaultGroup)!.Abandon("The test says so.");
            GraftNode other = world.Nodes.Values.First(node => node != leader);

            Assert.Equal("2:after", await MemoryCluster.WriteAsync(other, "after"));

            Assert.False(leader.Failed.IsCompleted);
        });
}
