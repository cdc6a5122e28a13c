namespace Graft.Consensus;

/// <summary>The replication status of a member, as seen by the leader.</summary>
/// <param name="Member">The member and its role.</param>
/// <param name="State">The replication state.</param>
/// <param name="Match">The highest index known to be durable on the member and to match the leader's log.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="Lag">The number of entries that the member is behind.</param>
/// <param name="InFlight">The number of unacknowledged appends.</param>
/// <param name="InFlightBytes">The size of those appends, in bytes.</param>
/// <param name="SilentFor">The time since the member's last reply.</param>
/// <param name="IsSilent">Whether the member has not replied for more than two heartbeat intervals.</param>
/// <param name="Incarnation">
/// The member's current incarnation; unknown if the member has not replied in this term.
/// </param>
/// <param name="SnapshotOffered">In the snapshot state, the last entry of the offered snapshot.</param>
/// <param name="SnapshotBytes">The number of snapshot bytes that the member has received.</param>
/// <param name="SnapshotTotal">The size of the snapshot, in bytes.</param>
/// <param name="IsCaughtUp">
/// Whether the member is a voter, or a learner that has caught up with the log in this term.
/// </param>
/// <param name="IsTooSlow">
/// Whether the member is a learner that failed to catch up within <see cref="CatchUp.RoundsMax"/> rounds.
/// </param>
public sealed record MemberStatus(
    Member Member,
    ProgressState State,
    LogIndex Match,
    LogIndex Next,
    ulong Lag,
    int InFlight,
    long InFlightBytes,
    TimeSpan SilentFor,
    bool IsSilent,
    Incarnation Incarnation,
    EntryId? SnapshotOffered,
    long SnapshotBytes,
    long SnapshotTotal,
    bool IsCaughtUp,
    bool IsTooSlow
);
