using System.Globalization;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>The machines of a run, and queries about their current state.</summary>
internal sealed class SimulatedCluster(CommandHistory history)
{
    internal const int MachinesMax = 8;

    private readonly List<SimulatedNode> _nodes = [];

    /// <summary>All machines in the order of their creation, including retired ones.</summary>
    internal IReadOnlyList<SimulatedNode> Nodes => _nodes;

    /// <summary>The machines that haven't been shut down permanently.</summary>
    internal IEnumerable<SimulatedNode> Members => _nodes.Where(static node => !node.IsRetired);

    internal SimulatedNode? Leading => _nodes.Find(static node => node.IsLeader);

    internal void Add(SimulatedNode node) => _nodes.Add(node);

    internal SimulatedNode? Pick(SeededRandom random) =>
        _nodes[random.Next(0, _nodes.Count - 1)] is { IsRetired: false } picked ? picked : null;

    internal bool HasLeader()
    {
        GraftNode?[] running = [.. Members.Select(static node => node.Running)];
        return Array.TrueForAll(running, static node => node is not null)
            && running.Count(static node => node!.Group().IsElected) == 1
            && Array.Find(running, static node => node!.Group().IsElected) is { } leader
            && Array.TrueForAll(running, node => node!.Group().Leader == leader.Id);
    }

    internal bool HaveConverged() =>
        Members.All(node => node.Kind == MemberKind.Witness || node.Machine?.Length == history.Length);

    /// <summary>Whether these nodes form a majority, and include a voter that stores state.</summary>
    internal bool Suffice(SimulatedNode[] nodes) =>
        Leading?.Running?.Group().Members is { } members
        && IsMajority(members, nodes)
        && Array.Exists(nodes, node => node.Kind != MemberKind.Witness && members.IsVoter(node.Id!.Value));

    internal static bool IsMajority(Membership members, SimulatedNode[] subset)
    {
        int incoming = Count(members.IncomingVoters);
        int outgoing = Count(members.OutgoingVoters);
        return incoming * 2 > members.IncomingVoters.Length
            && (!members.IsJoint || outgoing * 2 > members.OutgoingVoters.Length);

        int Count(ReadOnlySpan<NodeId> voters)
        {
            int count = 0;
            foreach (NodeId voter in voters)
            {
                count += Array.Exists(subset, node => node.Id == voter) ? 1 : 0;
            }

            return count;
        }
    }

    internal void UpdateJoinAddresses(SimulatedNode node)
    {
        node.Join.Clear();
        node.Join.AddRange(Members.Where(other => other != node).Select(static other => other.Address));
    }

    internal string DescribeNodes() => string.Join("; ", _nodes.Select(DescribeNode));

    private static string DescribeNode(SimulatedNode node) =>
        node.Running is { } running
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{node.Name} {(running.Group().IsElected ? "is leader" : $"follows {running.Group().Leader}")}, "
                    + $"applied {running.Group().Applied}, {node.Machine?.Length} commands, members "
                    + $"{running.Group().Members}"
            )
            : $"{node.Name} {(node.IsRetired ? "retired" : node.State)}";
}
