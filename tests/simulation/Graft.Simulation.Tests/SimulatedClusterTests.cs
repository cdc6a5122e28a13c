using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

/// <summary>The simulator's own view of the machines, which decides when a cluster must make progress.</summary>
public sealed class SimulatedClusterTests
{
    [Theory]
    [InlineData(1, 2, false)]
    [InlineData(3, 4, false)]
    [InlineData(2, 3, true)]
    public void A_majority_of_a_joint_configuration_is_a_majority_of_both_sets(int first, int second, bool expected)
    {
        Membership joint = Membership.Of([
            new Member(new NodeId(1), MemberRole.Learner, VotesInOutgoing: true),
            new Member(new NodeId(2), MemberRole.Voter, VotesInOutgoing: true),
            new Member(new NodeId(3), MemberRole.Voter, VotesInOutgoing: true),
            new Member(new NodeId(4), MemberRole.Voter),
        ]);

        bool isMajority = SimulatedCluster.IsMajority(joint, [CreateNode(first), CreateNode(second)]);

        Assert.Equal(expected, isMajority);
    }

    [Fact]
    public void A_node_joins_through_the_other_machines_that_are_not_retired()
    {
        var cluster = new SimulatedCluster(new CommandHistory(new WorldLoop(new SeededRandom(1))));
        SimulatedNode[] nodes = [CreateNode(1), CreateNode(2), CreateNode(3)];
        Array.ForEach(nodes, cluster.Add);
        nodes[0].IsRetired = true;

        cluster.UpdateJoinAddresses(nodes[2]);

        Assert.Equal(nodes[1].Address, Assert.Single(nodes[2].Join));
    }

    private static SimulatedNode CreateNode(int number)
    {
        var id = new NodeId((ulong)number);
        return new(id.ToString(), new SimulatedDisk(new SeededRandom(1)), TimeSpan.Zero, drift: 0) { Id = id };
    }
}
