using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// The exception that is thrown when bootstrapping a cluster is refused because an existing cluster has a member at
/// this node's address. Nothing was written.
/// </summary>
/// <remarks>
/// The usual cause is that the node's disk was lost or replaced. To recover, join as a new node
/// (<see cref="NodeOptions.Join"/>), and remove the lost member once the new node is a voter. To create a second
/// cluster at this address anyway, set <see cref="NodeOptions.ForceNew"/>.
/// </remarks>
public sealed class FoundingRefusedException : GraftException
{
    internal FoundingRefusedException(NodeAddress address, Hello member)
        : base(Explain(address, member)) =>
        (Cluster, Member, Lost) = (member.Cluster, member.Node!.Value, member.Expected!.Value);

    /// <summary>Gets the existing cluster that uses the address.</summary>
    public ClusterId Cluster { get; }

    /// <summary>Gets the member of that cluster that contacted this node.</summary>
    public NodeId Member { get; }

    /// <summary>Gets the member that the cluster expects at this address.</summary>
    public NodeId Lost { get; }

    private static string Explain(NodeAddress address, Hello member)
    {
        string option = member.Advertised is { } there ? $"Join = {there}" : "Join";
        return $"No cluster was bootstrapped: {address} already belongs to cluster {member.Cluster}, whose member "
            + $"{member.Node} expects {member.Expected} at this address. If the disk of that node was lost, start "
            + $"this node with {option}, and remove {member.Expected} from that cluster once this node is a voter. "
            + "To bootstrap a second cluster anyway, set ForceNew.";
    }
}
