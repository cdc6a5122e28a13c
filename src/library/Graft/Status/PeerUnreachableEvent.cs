using Graft.Consensus;

namespace Graft;

/// <summary>This node has lost its connection to another member, or has failed to connect.</summary>
/// <remarks>Other nodes may still reach that member.</remarks>
/// <param name="peer">The other member.</param>
/// <param name="reason">A description of the failure.</param>
public sealed class PeerUnreachableEvent(NodeId peer, string reason) : NodeEvent
{
    /// <summary>Gets the other member.</summary>
    public NodeId Peer { get; } = peer;

    /// <summary>Gets a description of the failure.</summary>
    public string Reason { get; } = reason;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"{Peer} is unreachable: {Reason}";
}
