namespace Graft.Consensus;

/// <summary>A follower's replication state. A new instance is created whenever the term or leader changes.</summary>
internal sealed class FollowerState
{
    internal FollowerState(NodeId? leader, Incarnation leaderIncarnation, LogIndex verified)
    {
        Leader = leader;
        LeaderIncarnation = leaderIncarnation;
        Verified = verified;
        Acknowledged = LogIndex.Zero;
    }

    internal NodeId? Leader { get; }

    internal Incarnation LeaderIncarnation { get; set; }

    /// <summary>
    /// The index up to which our log is known to match this leader's. Starts at the commit index, since every leader
    /// has the committed entries, or at the index verified earlier in this term.
    /// </summary>
    internal LogIndex Verified { get; set; }

    /// <summary>Whether an accepted append has not been fully acknowledged yet.</summary>
    internal bool IsAcknowledgementOwed { get; set; }

    /// <summary>The highest index acknowledged to the leader.</summary>
    internal LogIndex Acknowledged { get; set; }

    /// <summary>The newest heartbeat round among the accepted appends.</summary>
    internal ulong Round { get; set; }

    /// <summary>
    /// When to notify the leader again that this follower is awake. <see cref="Instant.Never"/> once the leader has
    /// responded.
    /// </summary>
    internal Instant RepeatWakeUpAt { get; set; } = Instant.Never;

    /// <summary>
    /// Whether this follower agreed to quiesce and has received no heartbeat round since, so that the leader may still
    /// be quiesced.
    /// </summary>
    internal bool HasAgreedToQuiesce { get; set; }

    /// <summary>Whether a TimeoutNow is pending: the node campaigns as soon as its whole log is durable.</summary>
    internal bool CampaignsOnceDurable { get; set; }
}
