namespace Graft.Consensus;

// How long no other node can be elected (docs/internals/protocol.md, "Exclusive leadership").
public sealed partial class RaftCore
{
    /// <summary>
    /// The time until which no other node can become leader, even if this one hears nothing more. It lies in the past
    /// if this node doesn't lead or has no such guarantee.
    /// </summary>
    /// <remarks>
    /// A voter refuses other candidates for its election timeout after it has heard the leader (thesis §4.2.3).
    /// That is counted from when the leader sent the message, because the reply may have been delayed. No read relies
    /// on this time: leases are stricter, and don't survive a pause or a quiescent period.
    /// </remarks>
    internal Instant OnlyLeaderUntil
    {
        get
        {
            if (_leader is not { } leader || MayBeDeposedByTransfer)
            {
                return Instant.DistantPast;
            }

            if (leader.Self is { } self)
            {
                self.Support.FollowedAt = OwnContact;
            }

            return leader.Tracker.QuorumPromise(_options);
        }
    }

    /// <summary>
    /// Whether this leader has sent a TimeoutNow that can still get its target elected. Voters grant that target their
    /// vote in spite of their promise (thesis §3.10).
    /// </summary>
    /// <remarks>
    /// The target campaigns only with the log that the message names, which loses once a later entry is committed.
    /// </remarks>
    internal bool MayBeDeposedByTransfer => _leader is { TimeoutNowSentAt: { } last } && _commit <= last;

    /// <summary>
    /// After a transfer has failed, appends the no-op whose commit makes its delayed TimeoutNow messages harmless.
    /// Otherwise an idle leader would stay without <see cref="OnlyLeaderUntil"/> for the rest of its term.
    /// </summary>
    internal void FenceFailedTransfer(Instant now)
    {
        Observe(now);
        if (
            _leader is { Transfer: null } leader
            && leader.TimeoutNowSentAt == _log.Last.Index
            && HasCapacityFor(leader, 1, 0)
        )
        {
            AppendOwn(leader, membership: null);
        }
    }

    /// <summary>Tells a leader the election timeout that a member has announced; null if it isn't known.</summary>
    internal void SetElectionTimeoutOf(NodeId member, TimeSpan? timeout)
    {
        if (_leader?.Tracker.Find(member) is { } progress)
        {
            progress.Support.ShorterTimeout = timeout < _options.ElectionTimeout ? timeout : null;
        }
    }

    // The host watches quiescent groups at the pace of this node's timeout, which is too slow for such a voter.
    private static bool HasVoterWithShorterTimeout(LeaderState leader)
    {
        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress is { IsNonVoter: false, Support.ShorterTimeout: not null })
            {
                return true;
            }
        }

        return false;
    }
}
