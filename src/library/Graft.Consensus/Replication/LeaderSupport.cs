namespace Graft.Consensus;

/// <summary>Bounds the time for which a member can be relied on not to vote for another leader.</summary>
internal sealed class LeaderSupport
{
    // The member's announced timeout, as for ShorterTimeout, and the newest round at the time of the announcement.
    private (TimeSpan? Timeout, ulong Round) _announced;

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

    /// <summary>
    /// The election timeout that limits the member's promise, if shorter than the leader's. Otherwise null.
    /// </summary>
    internal TimeSpan? ShorterTimeout { get; private set; }

    /// <summary>
    /// Records the member's election timeout. A shorter one applies at once. A longer one applies once the member
    /// confirms a later round, because its earlier replies promised less.
    /// </summary>
    /// <param name="shorterTimeout">The timeout if shorter than the leader's, otherwise null.</param>
    /// <param name="round">The leader's newest round.</param>
    internal void Announce(TimeSpan? shorterTimeout, ulong round)
    {
        if (shorterTimeout != _announced.Timeout)
        {
            _announced = (shorterTimeout, round);
        }

        if (ShorterTimeout is null || shorterTimeout < ShorterTimeout)
        {
            ShorterTimeout = shorterTimeout;
        }
    }

    /// <summary>Records a reply to a round that is newer than <see cref="ConfirmedRound"/>.</summary>
    internal void Confirm(ulong round, Instant startedAt)
    {
        ConfirmedRound = round;
        FollowedAt = Instant.Later(FollowedAt, startedAt);
        if (round > _announced.Round)
        {
            ShorterTimeout = _announced.Timeout;
        }
    }
}
