namespace Graft.Consensus;

/// <summary>A pending read, either local or forwarded by a follower.</summary>
/// <param name="Id">The host's ID for the read, or the follower's batch number.</param>
/// <param name="Asker">The requesting follower, or null for a local read.</param>
/// <param name="AskerIncarnation">That follower's incarnation.</param>
/// <param name="Level">The requested consistency level.</param>
/// <param name="Deadline">When the read times out.</param>
/// <param name="Stamp">
/// On a leader, the heartbeat round that will confirm the read; on a follower, the number of the batch that contained
/// the read. Zero if not yet assigned.
/// </param>
/// <param name="Index">On a leader, the read index, once the round is assigned.</param>
internal readonly record struct ReadIndexRequest(
    ReadId Id,
    NodeId? Asker,
    Incarnation AskerIncarnation,
    ReadLevel Level,
    Instant Deadline,
    ulong Stamp,
    LogIndex Index
)
{
    /// <summary>Whether the read doesn't wait for the leader's read floor.</summary>
    internal bool IgnoresFloor { get; init; }
}
