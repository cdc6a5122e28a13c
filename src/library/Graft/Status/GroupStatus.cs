using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// The status of one group on one node at a point in time. <see cref="Explain"/> describes in text why the group is
/// leaderless or slow, and how to fix the problem.
/// </summary>
/// <remarks>The status is computed locally, and is available without a quorum and for a stopped group.</remarks>
public sealed record GroupStatus
{
    /// <summary>Gets the group.</summary>
    public required GroupId Group { get; init; }

    /// <summary>Gets the node that reported this status.</summary>
    public required NodeId Node { get; init; }

    /// <summary>
    /// Gets this node's role in the group, or the last known role if the group has stopped on this node.
    /// </summary>
    public required Role Role { get; init; }

    /// <summary>Gets the highest term that this node has seen.</summary>
    public required Term Term { get; init; }

    /// <summary>
    /// Gets the leader as known to this node, or null if no leader is known or the group has stopped on this node.
    /// </summary>
    public required NodeId? Leader { get; init; }

    /// <summary>
    /// Gets the configuration in effect on this node: the last one in the log, whether committed or not.
    /// </summary>
    public required Membership Membership { get; init; }

    /// <summary>
    /// Gets the index up to which this node knows entries to be committed. Later entries may be committed too.
    /// </summary>
    public required LogIndex Commit { get; init; }

    /// <summary>
    /// Gets the index of the last entry that the state machine has applied, or zero if there is none.
    /// </summary>
    public required LogIndex Applied { get; init; }

    /// <summary>
    /// Gets the Raft protocol's status: members, lag, log, lease and votes. Null if the group has stopped on this node.
    /// </summary>
    public required RaftStatus? Raft { get; init; }

    /// <summary>
    /// Gets the entries whose payloads are stored by too few voters, because a witness substituted for an unavailable
    /// voter. With two full members and a witness, these entries have a single copy. Null if all entries have enough
    /// copies, and on nodes other than the leader.
    /// </summary>
    public CopyShortage? CopyShortage => Raft?.CopyShortage;

    /// <summary>Gets the reason that the group has stopped on this node, or null while the group is running.</summary>
    public required string? Ended { get; init; }

    /// <summary>Gets the other members and this node's links to them.</summary>
    public required ImmutableArray<PeerStatus> Peers { get; init; }

    /// <summary>Gets the status of the log's disk.</summary>
    public required DiskStatus Disk { get; init; }

    /// <summary>Gets the counts of waiting requests, which are zero once the group has stopped.</summary>
    public required PendingStatus Pending { get; init; }

    /// <summary>
    /// Gets the size in bytes of the entries kept in memory, because they are not yet durable, not yet applied, or
    /// recently written.
    /// </summary>
    public required long TailBytes { get; init; }

    /// <summary>
    /// Gets the size in bytes of the entries applied since the newest snapshot. A restart must replay these for an
    /// in-memory state.
    /// </summary>
    public required long BytesBehindSnapshot { get; init; }

    /// <summary>Gets the size of the newest snapshot in bytes, or zero if there is none.</summary>
    public required long SnapshotBytes { get; init; }

    /// <summary>Gets the last entry in the newest snapshot, or zero if there is none.</summary>
    public EntryId LastSnapshot { get; init; }

    /// <summary>Gets whether a snapshot is being captured or written.</summary>
    public required bool IsSnapshotUnderWay { get; init; }

    /// <summary>
    /// Gets whether the state machine is opening the on-disk state or restoring a snapshot. Reads wait meanwhile.
    /// </summary>
    public required bool IsRestoring { get; init; }

    /// <summary>
    /// Gets how far this node's wall clock is ahead of most voters' clocks, if that exceeds
    /// <see cref="NodeOptions.ClockBound"/>; otherwise zero.
    /// </summary>
    public required TimeSpan ClockExcess { get; init; }

    /// <summary>
    /// How far the log time is ahead of the clocks because a leader's clock was once ahead. Zero unless that exceeds
    /// <see cref="NodeOptions.ClockBound"/>.
    /// </summary>
    internal TimeSpan LogTimeExcess { get; init; }

    /// <summary>
    /// Gets the reason that the state machine has stopped applying entries, or null if it has not halted.
    /// </summary>
    public required ApplyHaltedException? Halted { get; init; }

    /// <summary>
    /// Gets a description of the nodes whose states differ (<see cref="GraftGroup.Divergence"/>), or null if no
    /// difference is known.
    /// </summary>
    public required string? Divergence { get; init; }

    /// <summary>
    /// Gets the index of the configuration that removed this node, or null if the node knows of no removal.
    /// </summary>
    public required LogIndex? Removed { get; init; }

    /// <summary>Gets the group's election timeout, against which silence and delays are measured.</summary>
    public required TimeSpan ElectionTimeout { get; init; }

    /// <summary>Gets whether this node is a witness, which has no state.</summary>
    public required bool IsWitness { get; init; }

    /// <summary>Why the last snapshot failed, or null if no retry is pending.</summary>
    internal string? SnapshotFailure { get; init; }

    /// <summary>Whether this node needs a snapshot from another node to catch up, and is therefore not ready.</summary>
    internal bool AwaitsSnapshot { get; init; }

    /// <summary>
    /// Gets the status of effects replication, or null if the state machine can only replicate commands.
    /// </summary>
    public ExecutionStatus? Execution { get; init; }

    /// <summary>
    /// Gets the number of entries that are known to be committed but are not yet applied on this node.
    /// </summary>
    public ulong ApplyLag => Commit > Applied ? Commit - Applied : 0;

    /// <summary>
    /// Gets whether this node can serve the group: a leader is known, the node has not been removed, and its log has
    /// not failed and is not being repaired. Except on a witness, the state machine must also be running. The node
    /// must not be stalled, or stay behind the leader. A backlog that the leader has too doesn't count.
    /// </summary>
    public bool IsReady => IsAvailable && Impairment == Impairment.None;

    /// <summary>Whether the node would be ready if it kept up with the leader's pace.</summary>
    internal bool IsOnlyBehind => IsAvailable && Impairment is Impairment.LogBehind or Impairment.StateBehind;

    /// <summary>Whether the node is stalled or behind.</summary>
    internal Impairment Progress { get; init; }

    /// <summary>See <see cref="GroupFitness.IsExemptFromReadiness"/>.</summary>
    internal bool IsOutOfService { get; init; }

    private bool IsAvailable => Raft is not null && Leader is not null && Removed is null && Disk.Failure is null;

    private Impairment Impairment =>
        Impairments.Worst(
            !IsWitness && Halted is not null,
            AwaitsSnapshot || (!IsWitness && IsRestoring),
            Raft is { IsRepairing: true },
            Progress
        );

    /// <summary>Whether the backlog exceeds what is normal for a state machine that is fed in batches.</summary>
    internal bool IsApplyLagging => ApplyLag > 1000;

    /// <summary>
    /// Returns a human-readable description of any problems and their remedies, most urgent first, and of the current
    /// leader. The wording may change.
    /// </summary>
    public string Explain() =>
        DatabaseIdText.Replace(WithNames(string.Join(" ", StatusExplanation.Of(this))), id =>
            id == Group ? DatabaseName : null
        );

    /// <summary>The name of the group's database, or null if the group has none.</summary>
    internal string? DatabaseName { get; init; }

    /// <summary>The node names that this node knows, or null to show IDs.</summary>
    internal NodeNameTable? Names { get; init; }

    /// <summary>Replaces the node IDs in a message with names.</summary>
    internal string WithNames(string text) => Names?.In(text) ?? text;
}
