using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// A Raft group and the group's replicated state machine, as seen by the application that embeds a node. Can be used
/// from any thread and on any node.
/// </summary>
/// <remarks>
/// A call that is rejected immediately may throw before returning a task, instead of faulting the task. Await each
/// <see cref="ValueTask{T}"/> only once, because the underlying source is reused. A call without a timeout uses
/// <see cref="NodeOptions.DefaultTimeout"/>.
/// </remarks>
public sealed partial class GraftGroup
{
    private readonly GroupActor _actor;
    private readonly LeaderRequests _leaderRequests;
    private readonly NodeRuntime _runtime;

    internal GraftGroup(GroupActor actor, LeaderRequests leaderRequests, NodeRuntime runtime)
    {
        (_actor, _leaderRequests, _runtime) = (actor, leaderRequests, runtime);
        Roster = new Roster(
            (method, body, timeout, cancellation) =>
                leaderRequests.RequestAsync(actor, method, body, timeout, hops: 0, cancellation),
            runtime.Clock.Time
        )
        {
            Audit = (request, change) =>
                AuditEvent.InProcess(AuditEvent.Describe(actor.Id, request)).RunAsync(runtime.Events, change),
        };
    }

    /// <summary>Gets the group's ID, which is the same on every node.</summary>
    public GroupId Id => _actor.Id;

    /// <summary>A consistent view of the group's state on this node.</summary>
    internal GroupView View => _actor.View;

    /// <inheritdoc cref="PublishedView.Commit"/>
    internal LogIndex Commit => _actor.Commit;

    internal long Turns => _actor.Turns;

    internal NodeEvents? Events => _runtime.Events;

    internal GroupSessions Sessions => new(_actor);

    internal SwitchPreflight SwitchPreflight => _leaderRequests.PreflightOf(_actor);

    /// <summary>The group's election timeout on this node.</summary>
    internal TimeSpan ElectionTimeout => _actor.ElectionTimeout;

    /// <summary>
    /// Gets the leader as known to this node, or null if no leader is known. The value may be out of date.
    /// </summary>
    public NodeId? Leader => _actor.View.Leader;

    /// <summary>
    /// Gets whether this node is the leader and has a live <see cref="Leadership"/> token. The value can change at any
    /// time, so use the token to guard work that only the leader may do.
    /// </summary>
    /// <remarks>After an election, the value becomes true once a quorum has responded to the new leader.</remarks>
    public bool IsLeader => _actor.IsLeader;

    /// <summary>
    /// Like <see cref="IsElected"/>, but already true before a quorum has responded to the new leader.
    /// </summary>
    internal bool HasLeaderRole => _actor.View.Role == Role.Leader;

    /// <summary>
    /// Gets the index of the last entry that this node's state machine has applied, or zero if there is none.
    /// </summary>
    public LogIndex Applied => _actor.Applied;

    /// <summary>Gets the maximum command size in bytes (<see cref="NodeOptions.CommandBytesMax"/>).</summary>
    public int CommandBytesMax => _actor.CommandBytesMax;

    /// <summary>
    /// Gets the members according to the latest configuration in this node's log, whether committed or not. Empty if
    /// the node has no configuration yet.
    /// </summary>
    public Membership Members => _actor.View.Membership;

    /// <summary>
    /// Gets the membership client, which lists the members as the leader sees them and plans and makes changes. Works
    /// from any node.
    /// </summary>
    public Roster Roster { get; }

    /// <summary>
    /// Gets the reason that this node has stopped applying entries, or null if the node has not halted.
    /// </summary>
    public ApplyHaltedException? Halted => _actor.View.Halted;

    /// <summary>
    /// Gets a description of the nodes whose states differed at the last comparison, or null if all states matched or
    /// none have been compared (<see cref="IDigest"/>).
    /// </summary>
    public string? Divergence => _actor.View.Divergence;

    /// <summary>Replicates a command through the current leader and returns the state machine's result.</summary>
    /// <remarks>
    /// This is the usual way to write. <see cref="WriteOwnedAsync"/> avoids a copy of the command's bytes.
    /// </remarks>
    /// <param name="command">
    /// The command, at most <see cref="NodeOptions.CommandBytesMax"/> bytes. Must not be modified until the call
    /// completes.
    /// </param>
    /// <param name="options">The timeout and session.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <returns>
    /// The result and the command's log index. By then the command is committed, and applied on a leader.
    /// </returns>
    /// <exception cref="RejectedException">
    /// The command had no effect and never will. An <see cref="OverloadedException"/> indicates when to retry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may or may not take effect. Use <see cref="ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="SessionExpiredException">
    /// The session is unknown, and this attempt had no effect. If another node is the leader, this is reported as a
    /// <see cref="RejectedException"/> with <see cref="RejectReason.SessionExpired"/>. Neither exception indicates
    /// whether an earlier attempt with the same sequence number was executed.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled. The command's outcome is unknown.
    /// </exception>
    public ValueTask<WriteResult> WriteAsync(
        ReadOnlyMemory<byte> command,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        // Copy if cancelable: the caller may reuse the buffer right after a cancellation, while the group is still
        // writing the command to the log.
        bool isCopied = cancellation.CanBeCanceled && command.Length <= CommandBytesMax;
        return WriteOwnedAsync(isCopied ? command.ToArray() : command, options, cancellation);
    }

    /// <summary>
    /// Replicates a command like <see cref="WriteAsync"/>, but takes ownership of the bytes, so that they are not
    /// copied before being appended to the log.
    /// </summary>
    /// <param name="command">
    /// The command, at most <see cref="NodeOptions.CommandBytesMax"/> bytes. Must never be modified again, regardless
    /// of how the call completes.
    /// </param>
    /// <param name="options">The timeout and session.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <returns>The result and the command's log index.</returns>
    /// <inheritdoc cref="WriteAsync" path="/exception"/>
    public ValueTask<WriteResult> WriteOwnedAsync(
        ReadOnlyMemory<byte> command,
        WriteOptions options = default,
        CancellationToken cancellation = default
    ) => _leaderRequests.Writes.WriteAsync(_actor, command, options, caller: null, hops: 0, cancellation);

    /// <summary>
    /// Replicates a command without validating it first, because the caller knows that the state machines can read the
    /// command. If this node is not the leader, the command may still be validated later.
    /// </summary>
    internal ValueTask<WriteResult> WriteCheckedAsync(
        ReadOnlyMemory<byte> command,
        WriteOptions options,
        CancellationToken cancellation
    ) => _actor.WriteAsync(WriteForm.Command, command, options, cancellation);

    /// <summary>
    /// Like <see cref="WriteOwnedAsync"/>, but only under this node's current leadership. The command is neither
    /// forwarded nor held until there is a leader.
    /// </summary>
    /// <exception cref="RejectedException">
    /// With <see cref="RejectReason.NotLeader"/> if this node is not the leader or is transferring leadership.
    /// </exception>
    internal ValueTask<WriteResult> WriteAsLeaderAsync(
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        _actor.WriteAsync(
            WriteForm.Command,
            command,
            new WriteOptions
            {
                IsLocalOnly = true,
                IsNeverHeld = true,
                Timeout = timeout,
            },
            cancellation
        );

    /// <summary>Like <see cref="WriteAsLeaderAsync"/>, for the two commands of a <see cref="WritePair"/>.</summary>
    internal (Task<WriteResult> First, Task<WriteResult> Second) WritePairAsLeader(
        ReadOnlyMemory<byte> first,
        ReadOnlyMemory<byte> second,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        var options = new WriteOptions
        {
            IsLocalOnly = true,
            IsNeverHeld = true,
            Timeout = timeout,
            Pair = new WritePair(),
        };
        return (SubmitAsync(first, options), SubmitAsync(second, options with { IsSecond = true }));

        async Task<WriteResult> SubmitAsync(ReadOnlyMemory<byte> command, WriteOptions each) =>
            await _actor.WriteAsync(WriteForm.Command, command, each, cancellation);
    }

    /// <summary>Queries this node's state machine once the state meets the requested consistency.</summary>
    /// <remarks>
    /// This is the usual way to read. A query changes nothing, so retrying is always safe. For special cases, see
    /// <see cref="QueryLongAsync"/> (slow queries), <see cref="AskAsync"/> (no serialization of query and result),
    /// <see cref="VisitAsync"/> (brief direct access to the state machine) and <see cref="WaitAsync"/> (the application
    /// reads the state itself afterwards).
    /// </remarks>
    /// <param name="query">The query. Must not be modified until the state machine has responded.</param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="ReadFailedException">
    /// The consistency could not be reached in time, the state machine has halted (<see cref="Halted"/>), or this node
    /// has stopped, was removed, or is a witness and has no state.
    /// </exception>
    /// <exception cref="QueryFailedException">The state machine threw an exception.</exception>
    /// <exception cref="RejectedException">
    /// Too many reads are waiting. This is an <see cref="OverloadedException"/>, which indicates when to retry.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    ) => _actor.ReadAsync(consistency, query, timeout, cancellation);

    /// <summary>
    /// Queries the state machine like <see cref="QueryAsync"/>, with a separate time limit for executing a slow query.
    /// </summary>
    /// <param name="query">The query. Must not be modified until the state machine has responded.</param>
    /// <param name="answerTime">The time limit for the state machine. Must be positive.</param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout until the state machine starts the query, or zero for the default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <inheritdoc cref="QueryAsync" path="/exception"/>
    public ValueTask<QueryResult> QueryLongAsync(
        ReadOnlyMemory<byte> query,
        TimeSpan answerTime,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(answerTime, TimeSpan.Zero);
        return _actor.ReadAsync(consistency, query, timeout, cancellation, visit: null, answerTime);
    }

    /// <summary>
    /// Reads like <see cref="QueryAsync"/>, but through a callback that calls the state machine directly, so that
    /// neither the query nor the result has to be serialized.
    /// </summary>
    /// <param name="ask">
    /// A callback that calls a method of the state machine's own class and stores the result. The callback replaces
    /// <see cref="IStateMachine.QueryAsync"/>, so the same rules apply: it starts between two batches of commands, and
    /// runs concurrently with later batches only if <see cref="IDiskStateMachine.QueriesRunBeside"/> is true. The
    /// callback may still be running after this call has failed.
    /// </param>
    /// <param name="answerTime">The time limit for the state machine. Must be positive.</param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout until the callback is called, or zero for the default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <returns>The applied index of the state that was read. The result's payload is empty.</returns>
    /// <inheritdoc cref="QueryAsync" path="/exception"/>
    public ValueTask<QueryResult> AskAsync(
        Func<CancellationToken, ValueTask> ask,
        TimeSpan answerTime,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(ask);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(answerTime, TimeSpan.Zero);
        return _actor.ReadAsync(consistency, query: null, timeout, cancellation, visit: null, answerTime, ask);
    }

    /// <summary>
    /// Runs a callback with direct access to this node's state machine, once the state meets the requested consistency.
    /// </summary>
    /// <remarks>
    /// <see cref="QueryAsync"/> is the usual way to read. This method always blocks applying commands while the
    /// callback runs.
    /// </remarks>
    /// <param name="visit">
    /// A callback that is called while no command is being applied. The callback may read anything, but must not modify
    /// the state and must return quickly.
    /// </param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ReadFailedException">
    /// The consistency could not be reached in time, the state machine has halted, or this node has stopped, was
    /// removed or is a witness.
    /// </exception>
    /// <exception cref="QueryFailedException">
    /// <paramref name="visit"/> threw an exception. The state machine keeps running.
    /// </exception>
    /// <exception cref="RejectedException">
    /// Too many reads are waiting (<see cref="OverloadedException"/>).
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The call was canceled, or <paramref name="visit"/> threw this exception.
    /// </exception>
    public ValueTask<QueryResult> VisitAsync(
        Action<IStateMachine> visit,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(visit);
        return _actor.ReadAsync(consistency, query: null, timeout, cancellation, visit);
    }

    /// <summary>
    /// Waits until this node's state meets the requested consistency. Anything that the application then reads from the
    /// state has that consistency.
    /// </summary>
    /// <remarks><see cref="QueryAsync"/> is the usual way to read, and includes this wait.</remarks>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The applied index that the state has reached. The result's payload is empty.</returns>
    /// <exception cref="ReadFailedException">
    /// The consistency could not be reached in time, the state machine has halted, or this node has stopped, was
    /// removed or is a witness.
    /// </exception>
    /// <exception cref="RejectedException">
    /// Too many reads are waiting (<see cref="OverloadedException"/>).
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public ValueTask<QueryResult> WaitAsync(
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    ) => _actor.ReadAsync(consistency, query: null, timeout, cancellation);

    /// <summary>Like <see cref="AskAsync"/>, or without a callback like <see cref="WaitAsync"/>.</summary>
    /// <remarks>See <see cref="PendingRead.IsServed"/>, which also applies to the callback.</remarks>
    internal ValueTask<QueryResult> ReadAsync(
        Func<CancellationToken, ValueTask>? ask,
        TimeSpan answerTime,
        ReadConsistency consistency,
        TimeSpan timeout,
        bool isServed,
        CancellationToken cancellationToken
    ) =>
        _actor.ReadAsync(
            consistency,
            query: null,
            timeout,
            cancellationToken,
            answerTime: answerTime,
            ask: ask,
            isServed: isServed
        );

    /// <summary>
    /// Reads committed entries from this node's log, for diagnostics. Application logic should receive commands through
    /// the state machine instead.
    /// </summary>
    /// <param name="first">The index of the first entry. Must be positive.</param>
    /// <param name="count">The maximum number of entries. Must be positive.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RejectedException">The node has stopped.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public Task<LogPage> ReadLogAsync(LogIndex first, int count, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(first, default);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        return _actor.ReadLogAsync(first, count).WaitAsync(cancellation);
    }

    /// <summary>
    /// Reads raw committed entries from this node's log, with everything that <see cref="LogReplay"/> needs.
    /// </summary>
    /// <remarks>
    /// Committed entries are the same on every node, except that a witness stores them without payloads. The log is
    /// read outside the group's actor, so reading does not block the group.
    /// </remarks>
    /// <param name="first">The index of the first entry. Must be positive.</param>
    /// <param name="bytesMax">
    /// The maximum total payload size. Must be positive. The first entry is returned even if larger.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RejectedException">The node has stopped.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    internal Task<EntryPage> ReadEntriesAsync(
        LogIndex first,
        int bytesMax = 1 << 20,
        CancellationToken cancellation = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfEqual(first, default);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(bytesMax);
        return _actor.ReadEntriesAsync(first, bytesMax).WaitAsync(cancellation);
    }

    /// <summary>
    /// Determines whether a write that failed with an unknown outcome was applied, and settles an outcome that is still
    /// undecided.
    /// </summary>
    /// <param name="write">The value of <see cref="UnknownOutcomeException.Write"/>.</param>
    /// <remarks>
    /// A write with a session sequence number is fenced through the log: a write that was not applied before the fence
    /// will never be applied. A write without a sequence number is looked up by log position, and is decided once a
    /// leader of a later term has committed an entry from that term (thesis §3.6.3). Retrying this call is safe.
    /// </remarks>
    /// <param name="timeout">The timeout, or zero for the default.</param>
    /// <returns>The write's result. If the write had no sequence number, the payload may be lost (empty).</returns>
    /// <exception cref="RejectedException">The write did not take effect and never will.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The outcome could not be determined in time, or can never be determined because the entry was compacted or the
    /// session no longer remembers the write.
    /// </exception>
    /// <exception cref="SessionExpiredException">
    /// The session has expired, so the outcome can never be determined. If another node is the leader, this is reported
    /// as an <see cref="UnknownOutcomeException"/>.
    /// </exception>
    public async ValueTask<WriteResult> ResolveAsync(WriteId write, TimeSpan timeout = default)
    {
        CallerContext.Leave();
        return (await LookUpAsync(write, timeout)).ToWriteResult();
    }

    /// <summary>Like <see cref="ResolveAsync"/>, but distinguishes a lost result from an empty one.</summary>
    internal ValueTask<ResolvedWrite> LookUpAsync(WriteId id, TimeSpan timeout) => _actor.ResolveAsync(id, timeout);

    /// <summary>
    /// Opens a session. A write with a sequence number in the session takes effect at most once, however often it is
    /// sent.
    /// </summary>
    /// <param name="lifetime">
    /// The idle time after which the session expires. Must be positive. Each write in the session resets the timer. If
    /// a group has more than 16,384 sessions, those that have been idle longest expire early.
    /// </param>
    /// <returns>The session ID, for <see cref="WriteOptions.Session"/>. It is valid only in this group.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The lifetime is not positive.</exception>
    /// <exception cref="RejectedException">No session was opened.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// A session may have been opened, but the ID is unknown. Open another session; the unused one will expire.
    /// </exception>
    public ValueTask<ulong> OpenSessionAsync(TimeSpan lifetime) =>
        Sessions.OpenAsync(_actor.Origin.Application, lifetime);

    /// <summary>
    /// Changes the membership through the current leader, within the default timeout. For plans, addresses and
    /// progress, use <see cref="Roster"/>.
    /// </summary>
    /// <param name="change">The change to make.</param>
    /// <param name="expected">
    /// The index of the configuration that the change is based on. The change is refused if the configuration has
    /// changed since.
    /// </param>
    /// <returns>The index of the new configuration, which is committed and not joint.</returns>
    /// <exception cref="MembershipRefusedException">
    /// The change was not started. The code and message give the reason.
    /// </exception>
    /// <exception cref="RejectedException">
    /// No leader accepted the change in time, so the change was not started.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The change may have been started and may still complete. Check with
    /// <see cref="Graft.Network.Roster.ListAsync"/>.
    /// </exception>
    public async Task<LogIndex> ChangeMembersAsync(MembershipChange change, LogIndex? expected = null)
    {
        CallerContext.Leave();
        return (await Roster.ChangeAsync(new MembersRequest(change, expected), default, CancellationToken.None)).Index;
    }

    /// <summary>
    /// Records a node's address in the log, so that every later leader can reach the node. Can be called repeatedly.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="address">
    /// The node's address. Must be printable ASCII of at most <see cref="NodeAddress.BytesMax"/> bytes.
    /// </param>
    /// <exception cref="RejectedException">
    /// The address was not recorded: no leader accepted the request in time, the address is invalid, or the group
    /// already stores 1,024 addresses.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The address may or may not have been recorded.</exception>
    public async ValueTask AnnounceAsync(NodeId node, NodeAddress address)
    {
        CallerContext.Leave();
        await _actor.WriteAsync(
            WriteForm.Announce,
            AddressBook.Encode(node, address.ToString()),
            default,
            CancellationToken.None
        );
    }

    /// <summary>
    /// Makes all nodes skip an entry at which they have halted, because applying the entry crashed their processes or
    /// made their state machines throw.
    /// </summary>
    /// <remarks>
    /// The command's sender is notified that the command was never executed. A node that had applied the entry fetches
    /// the state of a node that hadn't. First check whether all nodes have halted (<see cref="Halted"/>). If one node
    /// got past an entry that crashed processes, the others fetch that node's state automatically. If one node got past
    /// an entry at which state machines threw, this call is rejected, and the others resume once they run the same
    /// application version. In both cases nothing is lost.
    /// </remarks>
    /// <param name="entry">The entry's index, from <see cref="ApplyHaltedException.Index"/>.</param>
    /// <param name="timeout">The timeout, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the skip.</param>
    /// <returns>The log index of the skip command, which the leader has applied by then.</returns>
    /// <exception cref="RejectedException">
    /// The entry was not skipped. With <see cref="RejectReason.SkipRefused"/>, the leader is not halted at that entry,
    /// or another node got past the entry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The entry may still be skipped. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task<LogIndex> SkipAsync(
        LogIndex entry,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return (await _actor.SkipAsync(entry, timeout, cancellation)).Index;
    }

    /// <summary>Transfers leadership to another node (thesis §3.10). Can be called on any node.</summary>
    /// <remarks>
    /// Writes wait while a transfer is in progress. If the transfer is abandoned, the current leader continues.
    /// </remarks>
    /// <param name="target">A voter that is not a witness and hasn't halted, or null to choose the best one.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the transfer.</param>
    /// <returns>
    /// The outcome. Only <see cref="TransferOutcome.Succeeded"/> means that the target became the leader.
    /// </returns>
    /// <exception cref="RejectedException">
    /// The transfer was not started, and the message gives the reason. However, <see cref="RejectReason.Stopping"/>
    /// means that this node has stopped, and a transfer that it had already started may still succeed.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The request was sent, but the leader did not report the outcome. Check <see cref="Leader"/>.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task<TransferResult> TransferLeadershipAsync(
        NodeId? target = null,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        WriteResult result = await _leaderRequests.TransferAsync(
            _actor,
            new TransferCall(target),
            timeout,
            hops: 0,
            cancellation
        );
        return TransferReply.TryRead(result.Answer.Span, out TransferResult transfer)
            ? transfer
            : throw new UnknownOutcomeException(
                $"The leader's response is not a leadership transfer result in a format {StableText.UnknownFormat}.",
                default
            );
    }

    /// <summary>
    /// Takes a snapshot of the applied state and compacts the log up to the snapshot, except for
    /// <see cref="NodeOptions.TrailingEntries"/>.
    /// </summary>
    /// <remarks>
    /// The snapshot includes everything that was applied when this method was called. If a snapshot in progress lacks
    /// some of that, another one follows. If the state is being opened or restored, the snapshot starts afterwards. On
    /// any failure, the log is left unchanged.
    /// </remarks>
    /// <returns>The last entry in the snapshot, or zero if nothing has been applied yet.</returns>
    /// <exception cref="ApplyHaltedException">The state machine has halted.</exception>
    /// <exception cref="NotSupportedException">The state machine does not support snapshots.</exception>
    /// <exception cref="Storage.SnapshotException">
    /// There is not enough disk space. Other exceptions from the disk or from the state machine are also propagated.
    /// </exception>
    /// <exception cref="RejectedException">The node has stopped, or its log has failed.</exception>
    public Task<EntryId> TakeSnapshotAsync() => _actor.TakeSnapshotAsync();

    /// <summary>
    /// Opens the newest snapshot on this node's disk. The snapshot is retained until the reader is disposed.
    /// </summary>
    /// <returns>The reader, or null if there is no snapshot yet or this node is a witness.</returns>
    /// <exception cref="Storage.SnapshotException">
    /// The snapshot is corrupt, or has just been replaced by a newer one.
    /// </exception>
    /// <exception cref="Storage.DiskException">The snapshot could not be read.</exception>
    /// <exception cref="RejectedException">The node has stopped.</exception>
    internal Task<Storage.SnapshotReader?> OpenSnapshotAsync() => _actor.OpenSnapshotAsync();

    /// <summary>
    /// Returns the group's detailed status: members, replication lag, links, disk, and the reason if there is no
    /// leader. Does not contact other nodes, and never fails.
    /// </summary>
    public Task<GroupStatus> StatusAsync() => _actor.GetGroupStatusAsync();
}
