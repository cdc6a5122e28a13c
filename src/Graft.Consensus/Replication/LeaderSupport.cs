namespace Graft.Consensus;

/// <summary>Bounds the time for which a member can be relied on not to vote for another leader.</summary>
internal sealed class LeaderSupport
{
    /// <summary>The latest heartbeat round that the member has replied to.</summary>
    internal ulong ConfirmedRound { get; set; }

    /// <summary>
    /// A lower bound on when the member last heard from this leader: the send time of the newest message that the
    /// member has replied to.
    /// </summary>
    internal Instant FollowedAt { get; set; } = Instant.DistantPast;

    /// <summary>
    /// Whether the member quiesced together with the leader and has not restarted since. Only then does a ping renew
    /// the member's promise not to vote for another node.
    /// </summary>
    internal bool IsQuiesced { get; set; }

    /// <summary>The member's election timeout if shorter than the leader's, otherwise null.</summary>
    internal TimeSpan? ShorterTimeout { get; set; }
}
