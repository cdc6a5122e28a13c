namespace Graft.Consensus;

/// <summary>The state of one leadership. It is discarded when the leader steps down.</summary>
internal sealed class LeaderState
{
    // A modest disk writes several times as much, but a node also preallocates the log and updates its state.
    private const double ModestBytesPerSecond = 2 << 20;

    internal LeaderState(RaftOptions options, LogIndex lastBefore, Instant now)
    {
        FirstIndex = lastBefore.Next;
        Sizes = new RecentSizes(
            (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)Math.Max(16, options.UncommittedEntriesMax + 1)),
            lastBefore
        );
        Rounds = new Rounds { Horizon = options.ElectionTimeout };
        HeartbeatAt = now;
        BusyAt = now;
        QuorumCheckFrom = now + options.ElectionTimeout;
    }

    /// <summary>
    /// The index of this term's no-op. Earlier entries are never committed by counting replicas (thesis §3.6.2).
    /// </summary>
    internal LogIndex FirstIndex { get; }

    internal ProgressTracker Tracker { get; } = new();

    internal Progress? Self { get; set; }

    internal Rounds Rounds { get; }

    internal RecentSizes Sizes { get; }

    /// <summary>The highest index that may be sent to witnesses, as of the current Ready.</summary>
    internal LogIndex SendableToWitnesses { get; set; }

    /// <summary>The highest index sent to a witness while too few voters stored that entry in full.</summary>
    internal LogIndex SentWithFewCopies { get; set; }

    internal Instant HeartbeatAt { get; set; }

    /// <summary>Delays the quorum check after an election or a pause, so that followers have time to reply.</summary>
    internal Instant QuorumCheckFrom { get; set; }

    /// <summary>The quorum contact time for which a pause has already delayed the quorum check.</summary>
    internal Instant ExcusedContact { get; set; } = Instant.DistantPast;

    /// <summary>
    /// When to send the commit index to followers that haven't received it with an append. <see cref="Instant.Never"/>
    /// if no such notice is scheduled.
    /// </summary>
    internal Instant NoticeAt { get; set; } = Instant.Never;

    /// <summary>The commit index for which <see cref="NoticeAt"/> was set.</summary>
    internal LogIndex NoticeOf { get; set; }

    /// <summary>The first round that can establish a lease. Raised after a pause, and when leases get longer.</summary>
    internal ulong LeaseFromRound { get; set; } = 1;

    /// <summary>
    /// Whether the lease is revoked for the rest of the term because a TimeoutNow was sent (thesis §3.10 and §6.4.1).
    /// </summary>
    internal bool IsLeaseRevoked { get; set; }

    /// <summary>The last log index when the newest TimeoutNow was sent; null if none was sent in this term.</summary>
    internal LogIndex? TimeoutNowSentAt { get; set; }

    internal Transfer? Transfer { get; set; }

    /// <summary>The time of the last activity.</summary>
    internal Instant BusyAt { get; set; }

    /// <summary>
    /// The newest heartbeat round, if that round requested quiescence and there has been no activity since; otherwise
    /// 0.
    /// </summary>
    internal ulong QuiesceRound { get; set; }

    /// <summary>Whether any member is waiting to be promoted to voter.</summary>
    internal bool HasJoining { get; set; }

    /// <summary>
    /// The index of the newest configuration entry. Null once that entry is committed and the follow-up steps, such as
    /// leaving the joint phase, are done.
    /// </summary>
    internal LogIndex? OpenMembership { get; set; }

    /// <summary>
    /// Whether a configuration in which this leader is not a voter has been committed. The leader steps down after
    /// notifying its followers.
    /// </summary>
    internal bool IsAbdicating { get; set; }

    /// <summary>The lowest uncommitted index that a read with a confirmed round waits for.</summary>
    internal LogIndex? ReadsAwaitCommit { get; set; }

    /// <summary>The time until which the recent proposals could keep a healthy disk of modest bandwidth busy.</summary>
    internal Instant DiskBusyUntil { get; private set; } = Instant.DistantPast;

    internal void ClearDiskWork() => DiskBusyUntil = Instant.DistantPast;

    internal void ExtendDiskWork(Instant until) => DiskBusyUntil = Instant.Later(DiskBusyUntil, until);

    internal void AddDiskWork(long bytes, Instant now, TimeSpan limit) =>
        DiskBusyUntil = Instant.Earlier(
            Instant.Later(DiskBusyUntil, now) + TimeSpan.FromSeconds(bytes / ModestBytesPerSecond),
            now + limit
        );
}
