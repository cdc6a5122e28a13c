using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The result of probing an address while waiting for a cluster.</summary>
/// <param name="Address">The probed address.</param>
internal sealed record PeerProbeResult(NodeAddress Address)
{
    /// <summary>The peer's reply if it has no data either, otherwise null.</summary>
    internal WaitingReply? Waiting { get; init; }

    /// <summary>
    /// Whether to try joining through the peer: its cluster has a leader, or the peer is a member that rejects this
    /// node permanently, in which case the join fails with that error.
    /// </summary>
    internal bool IsJoinable { get; init; }

    /// <summary>Whether the peer rejected the probe for a reason that a retry won't fix.</summary>
    internal bool IsRejected { get; init; }

    /// <summary>Whether a waiting peer doesn't support this node's <see cref="BootstrapCoordinator.Format"/>.</summary>
    internal bool IsOlder { get; init; }

    /// <summary>Whether a waiting peer will join as a learner.</summary>
    internal bool IsLearner { get; init; }

    /// <summary>The backup that the peer or its cluster was restored from, or empty.</summary>
    internal string Backup { get; init; } = "";

    /// <summary>The peer's cluster, or zero if unknown.</summary>
    internal ClusterId Cluster { get; init; }

    /// <summary>Why this peer allows neither joining nor bootstrapping. Empty if the probe found no problem.</summary>
    internal string Trouble { get; init; } = "";
}
