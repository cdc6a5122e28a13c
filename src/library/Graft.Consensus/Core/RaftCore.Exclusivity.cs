namespace Graft.Consensus;

// Computes how long this node is guaranteed to be the only leader (docs/internals/protocol.md, "Exclusive leadership").
public sealed partial class RaftCore
{
    /// <summary>
    /// The time until which no other node can become leader, even if this node receives no further messages. In the
    /// past if this node is not the leader or has no such guarantee.
    /// </summary>
    /// <remarks>
    /// After hearing from the leader, a voter rejects other candidates for one election timeout (thesis §4.2.3). That
    /// period is measured from when the leader sent the message, because the reply may have been delayed. No read
    /// relies on this time: leases are stricter, and don't survive a pause or a quiescent period.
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
    /// Whether this leader has sent a TimeoutNow that can still get the transfer target elected. Voters grant that
    /// target their vote despite leader stickiness (thesis §3.10).
    /// </summary>
    /// <remarks>
    /// The target campaigns only if its log ends at the index in the TimeoutNow. Such a log cannot win once a later
    /// entry is committed.
    /// </remarks>
    internal bool MayBeDeposedByTransfer => _leader is { TimeoutNowSentAt: { } last } && _commit <= last;

    /// <summary>
    /// For a follower that has woken up: whether its leader may still be quiesced and count on this node's promise not
    /// to vote for another node.
    /// </summary>
    /// <remarks>
    /// False once a leader has sent a heartbeat round, and once the promise has expired, because a quiesced leader
    /// wakes up before that.
    /// </remarks>
    internal bool MayHaveQuiescedLeader =>
        this is { _leader: null, _isResting: false, _follower: not { Leader: not null, HasAgreedToQuiesce: false } }
        && _now < _leaderHeardAt + _options.ElectionTimeout;

    /// <summary>
    /// Renews this node's promise not to vote for another node, for a ping that the host answered while
    /// <see cref="MayHaveQuiescedLeader"/> held.
    /// </summary>
    internal void RenewPromise(Instant heardAt)
    {
        _leaderHeardAt = Instant.Later(_leaderHeardAt, heardAt);
        _electionAt = Instant.Later(_electionAt, heardAt + _electionTimeout);
    }

    /// <summary>Tells a quiesced leader that a member has restarted, and is therefore no longer quiesced.</summary>
    internal void OnMemberRestarted(NodeId member)
    {
        if (_leader?.Tracker.Find(member) is { } progress)
        {
            progress.Support.IsQuiesced = false;
        }
    }

    /// <summary>
    /// After a failed leadership transfer, appends a no-op whose commit makes any delayed TimeoutNow harmless.
    /// Otherwise an idle leader would not regain <see cref="OnlyLeaderUntil"/> for the rest of the term.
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

    /// <summary>
    /// Records the election timeout that a member announced, or null if unknown. Has an effect only on the leader.
    /// </summary>
    internal void SetElectionTimeoutOf(NodeId member, TimeSpan? timeout)
    {
        if (_leader is { } leader && leader.Tracker.Find(member) is { } progress)
        {
            progress.Support.Announce(timeout < _options.ElectionTimeout ? timeout : null, leader.Rounds.Current);
        }
    }

    // A voter with a shorter election timeout prevents quiescence: the host checks liveness at an interval based on
    // this node's timeout, which is too slow for that voter.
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
