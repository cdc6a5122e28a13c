using Graft.Consensus;

namespace Graft.Network;

/// <summary>The handshake response: the acceptor's identity and the negotiated protocol.</summary>
internal sealed record Welcome
{
    /// <summary>The newest protocol version that both sides support.</summary>
    public required ushort Version { get; init; }

    /// <summary>The features that both peers support. On other connections, those of the acceptor.</summary>
    public ulong Features { get; init; }

    /// <summary>The acceptor's cluster, or zero if the acceptor has not joined one yet.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The acceptor's node id.</summary>
    public required NodeId Node { get; init; }

    /// <summary>The acceptor's incarnation.</summary>
    public required Incarnation Incarnation { get; init; }

    /// <summary>The acceptor's advertised address, if any.</summary>
    public NodeAddress? Advertised { get; init; }

    /// <summary>
    /// The acceptor's election timeout: how long the acceptor waits after hearing from a leader before helping to elect
    /// another. Zero if not reported.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>
    /// The proof that the acceptor knows the sender's credential. Empty if the acceptor did not challenge the sender.
    /// </summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    /// <summary>The acceptor's <see cref="LogExtent.Start"/>. Zero if not reported.</summary>
    internal ulong Start { get; init; }

    /// <summary>The group that the client selected. Null if the acceptor has ignored the selection.</summary>
    internal GroupId? Group { get; init; }
}
