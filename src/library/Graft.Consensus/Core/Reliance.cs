namespace Graft.Consensus;

/// <summary>The liveness assumption that a quiesced core makes about a peer.</summary>
public enum Reliance
{
    /// <summary>The core does not depend on the peer.</summary>
    None,

    /// <summary>
    /// The core assumes that the peer is alive, and must be woken if the peer goes silent or restarts.
    /// </summary>
    Present,

    /// <summary>
    /// The peer was unreachable when the core quiesced. The core must be woken when the peer returns.
    /// </summary>
    Absent,
}
