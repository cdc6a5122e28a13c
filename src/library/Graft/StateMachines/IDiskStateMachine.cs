using Graft.Consensus;

namespace Graft;

/// <summary>
/// A state machine with its own persistent storage, so that a restart resumes from the stored state instead of
/// rebuilding the state from the log.
/// </summary>
/// <remarks>
/// <para>
/// The node's system state (sessions, node addresses and the last applied entry) changes with the same entries as the
/// application's state, and both must be persisted atomically. If the system state were newer, commands that were never
/// applied would be rejected; if older, commands would be applied twice. The system state is therefore stored in the
/// state machine's own transaction, as opaque rows.
/// </para>
/// <para>
/// Each call to <see cref="IStateMachine.ApplyAsync"/> modifies an open transaction. <see cref="CommitAsync"/> ends the
/// transaction, and no query may see the changes before then. The commands' bytes remain valid until the commit, unless
/// <see cref="TryLeaveOpen"/> defers the commit, so a state machine that had to roll back can apply the commands again.
/// <see cref="IStateMachine.RestoreAsync"/> prepares a new state, which replaces the old state at the following commit.
/// After a crash there must be either one complete state or none, in which case <see cref="OpenAsync"/> returns no
/// rows.
/// </para>
/// <para>
/// A commit need not be durable. After a power loss, the state may be that of an earlier commit, and the rest is
/// replayed from the log, which is never compacted past <see cref="Durable"/>.
/// </para>
/// <para>
/// An exception from any of these methods halts applying on this node (<see cref="ApplyHaltedException"/>). Uncommitted
/// entries are applied again after a restart.
/// </para>
/// <para>
/// A state machine that implements <see cref="IAsyncDisposable"/> or <see cref="IDisposable"/> is disposed with the
/// node. Changes that are uncommitted at that point are never committed.
/// </para>
/// </remarks>
public interface IDiskStateMachine : IStateMachine
{
    /// <summary>
    /// Gets the index of the last entry that is guaranteed to survive a power loss, or zero if there is none. Read
    /// after an open, a commit and a checkpoint. The value must never decrease, except through a restore.
    /// </summary>
    LogIndex Durable { get; }

    /// <summary>Opens the stored state. Called once, before any other method.</summary>
    /// <param name="context">The cluster, node and group that own the state.</param>
    /// <returns>All rows of the last surviving commit, or an empty list if no complete state exists.</returns>
    ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context);

    /// <summary>
    /// Commits all changes that were applied or restored since the last commit, and makes them visible to queries.
    /// </summary>
    /// <param name="commit">The node's data to store in the same transaction. Valid until the call completes.</param>
    ValueTask CommitAsync(StateCommit commit);

    /// <summary>
    /// Returns whether the commit can be deferred until more entries are applied, because the transaction is small. One
    /// commit for several writes costs little more than a commit for one. Called between two batches, instead of a
    /// commit. After returning true, the state machine must not retain any of the batch's bytes. The commit follows
    /// shortly, and always before a query, a snapshot or any other request.
    /// </summary>
    bool TryLeaveOpen() => false;

    /// <summary>
    /// Gets whether the state machine's disk has no space for new commands. While this is true and this node is the
    /// leader, the group rejects commands (<see cref="RejectReason.DiskFull"/>) unless <see cref="HasRoomFor"/> accepts
    /// them. Commands already in the log are still applied, so return true while there is still space for them. Read
    /// very frequently, from any thread, and must return immediately.
    /// </summary>
    bool IsDiskFull => false;

    /// <summary>
    /// Returns whether there is enough disk space to append a command to the log. Called on the leader, from any
    /// thread, and must return immediately. A full disk could never recover if nothing could be deleted, so accept
    /// commands that free space, and reserve some space for them.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="isDiskFull">
    /// Whether the log's disk or the state machine's disk (<see cref="IsDiskFull"/>) is nearly full.
    /// </param>
    bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) => !isDiskFull;

    /// <summary>
    /// Makes the committed state durable, if that is currently possible. <see cref="Durable"/> reports the result.
    /// Called before the log is compacted.
    /// </summary>
    ValueTask CheckpointAsync();

    /// <summary>
    /// Gets whether queries may run concurrently with applying commands. If so, <see cref="IStateMachine.QueryAsync"/>
    /// is still started between two batches, and must pin the state to read before the first await. Several queries may
    /// be running at once, even while the state machine is disposed.
    /// </summary>
    bool QueriesRunBeside => false;

    /// <summary>
    /// Whether the state machine's commands use <see cref="AppliedAt.Clock"/>. If so, a leader whose clock is far
    /// behind the log time stamps entries with its own clock's time. For other state machines,
    /// <see cref="AppliedAt.Time"/> advances at half speed until the clock has caught up. Read from any thread, and
    /// must return immediately.
    /// </summary>
    internal bool FollowsClock => false;

    /// <summary>
    /// Whether the state is rarely read on followers, which then delay entries to apply them in batches. Read from any
    /// thread, and must return immediately.
    /// </summary>
    internal bool IsUnreadOnFollowers => false;

    /// <summary>
    /// Returns whether releases before 0.3.0 must halt at a command, because their state machine would reject the
    /// command and continue with a diverged state. Called on the leader, and must return immediately.
    /// </summary>
    /// <param name="command">The command.</param>
    internal bool HaltsOlderReleases(ReadOnlyMemory<byte> command) => false;

    /// <summary>Tells the state machine where to report from any thread. Called before the state is opened.</summary>
    /// <param name="notice">Reports a problem that does not halt the node to the operator.</param>
    /// <param name="halt">Halts applying, because the state has failed. Returns immediately.</param>
    internal void ReportTo(Action<string> notice, Action<Exception> halt) { }

    /// <summary>The size that a snapshot would have, or zero if that is unknown. Read from any thread.</summary>
    internal long StateBytes => 0;

    /// <summary>
    /// The number of copies of the state that taking a snapshot writes, including the snapshot. Read from any thread,
    /// and must return immediately.
    /// </summary>
    internal int SnapshotCopies => 1;

    /// <summary>The size of the files that <see cref="ReclaimSpace"/> may delete. Read from any thread.</summary>
    internal long ReclaimableBytes => 0;

    /// <summary>Starts to free disk space. Called from any thread, and must return immediately.</summary>
    /// <param name="cancelsReaders">Whether to cancel the oldest readers if they keep space from being freed.</param>
    internal void ReclaimSpace(bool cancelsReaders) { }

    /// <summary>The size of the changes that are not in their final place. Read from any thread.</summary>
    internal long JournalBytes => 0;

    /// <summary>The space that those changes will still take in their final place. Read from any thread.</summary>
    internal long PendingBytes => 0;

    /// <inheritdoc cref="DiskSpace.ReusableBytes"/>
    internal long ReusableBytes => 0;

    /// <summary>Whether the reported growth of a write already allows for <see cref="ReusableBytes"/>.</summary>
    internal bool KnowsGrowth => false;

    /// <summary>Estimates how much a command enlarges the state. Must return immediately.</summary>
    /// <param name="command">The command.</param>
    internal long GrowthOf(ReadOnlyMemory<byte> command) => command.Length;

    /// <summary>Returns the free space for a command that rewrites the state, and zero for other commands.</summary>
    /// <param name="command">The command.</param>
    internal long SpaceFor(ReadOnlyMemory<byte> command) => 0;

    /// <summary>Creates a command that frees space in the state by deleting history, or returns null.</summary>
    /// <remarks>Must return immediately. Only used under effects replication.</remarks>
    /// <param name="bytes">The space that a write lacks.</param>
    internal byte[]? CreateTrim(long bytes) => null;

    /// <summary>Names the state's history and how to delete it, without a final period. Read from any thread.</summary>
    internal string? HistoryAdvice => null;

    /// <summary>Connects the state machine to the node's disk governor. Called before the state is opened.</summary>
    /// <param name="account">The connection.</param>
    internal void AttachDisk(DiskAccount account) { }

    /// <summary>
    /// Returns whether a command must be applied in a separate transaction. The result must depend only on the command.
    /// </summary>
    /// <param name="command">The command.</param>
    bool StandsAlone(ReadOnlyMemory<byte> command) => false;
}
