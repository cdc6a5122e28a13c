using Graft.Consensus;

namespace Graft;

/// <summary>This node has connected to a member that was unreachable.</summary>
/// <param name="peer">The other member.</param>
public sealed class PeerReachableEvent(NodeId peer) : NodeEvent
{
    /// <summary>Gets the other member.</summary>
    public NodeId Peer { get; } = peer;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"{Peer} is reachable again";
}
