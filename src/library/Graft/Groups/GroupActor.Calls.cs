using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// <content>The group's thread-safe API. Each call is delegated to the component that owns the relevant
/// state.</content>
/// </summary>
internal sealed partial class GroupActor
{
    // The share of a transfer's timeout that it may spend waiting for the holder of the write lock.
    private const double HolderShare = 0.6;

    private static readonly TimeSpan DrainPause = TimeSpan.FromMilliseconds(2);

    /// <summary>The group's published state, as of the last turn.</summary>
    internal GroupView View => _view.Now;

    /// <inheritdoc cref="PublishedView.Applied"/>
    internal LogIndex Applied => _view.Applied;

    /// <inheritdoc cref="PublishedView.Commit"/>
    internal LogIndex Commit => _view.Commit;

    /// <inheritdoc cref="PublishedView.Processed"/>
    internal LogIndex Processed => _view.Processed;

    /// <inheritdoc cref="PublishedView.Epoch"/>
    internal Epoch Epoch => _view.Epoch;

    /// <inheritdoc cref="GraftGroup.ActiveVersion"/>
    internal int ActiveVersion => _view.ActiveVersion;

    /// <inheritdoc cref="IVersionedStateMachine.SupportedVersion"/>
    internal int SupportedVersion => _settings.SupportedVersion;

    internal MemberContracts Contracts { get; }

    /// <summary>The index after which the log begins. For tests only: the value is owned by the group's turn.</summary>
    internal LogIndex LogBase => _core.Log.Base.Index;

    /// <inheritdoc cref="LocalLog.BytesInMemory"/>
    internal long TailBytes => _log.BytesInMemory;

    /// <summary>Whether commands that add data are rejected for lack of disk space. Thread-safe.</summary>
    internal bool IsDiskFull => _log.IsDiskFull || _deferral.IsAtCapacity;

    /// <inheritdoc cref="LocalLog.LacksSpace"/>
    internal bool LacksSpace => _log.LacksSpace;

    /// <summary>The maximum command size, in bytes.</summary>
    internal int CommandBytesMax => _settings.CommandBytesMax;

    internal TimeSpan DefaultTimeout => _settings.DefaultTimeout;

    internal Instant Now => _services.Clock.Now;

    /// <inheritdoc cref="WriteIntake.QueuedBytes"/>
    internal long QueuedBytes => _intake.QueuedBytes;

    /// <inheritdoc cref="GroupReads.Queued"/>
    internal int ReadsQueued => _reads.Queued;

    /// <inheritdoc cref="GroupReads.Waiting"/>
    internal int ReadsWaiting => _reads.Waiting;

    /// <inheritdoc cref="GraftGroup.IsLeader"/>
    internal bool IsLeader => View.Role == Role.Leader && _leadership.HasToken;

    /// <inheritdoc cref="GraftGroup.IsElected"/>
    internal bool IsElected => View.Role == Role.Leader && !_leadership.AwaitsFirstToken;

    /// <inheritdoc cref="Leadership.LeadingToken"/>
    internal CancellationToken LeadershipToken => _leadership.LeadingToken;

    /// <inheritdoc cref="Leadership.BeginStopping"/>
    internal void BeginStopping() => _leadership.BeginStopping();

    /// <inheritdoc cref="Leadership.Link"/>
    internal CancellationTokenSource LinkLeadership(CancellationToken leading, CancellationToken other) =>
        _leadership.Link(leading, other);

    /// <inheritdoc cref="Leadership.BeginningAsync"/>
    internal Task<CancellationToken> LeadAsync(CancellationToken cancellation) =>
        _leadership.BeginningAsync(cancellation);

    /// <inheritdoc cref="GraftGroup.AskSilenceAsync"/>
    internal Task<(TimeSpan Leader, TimeSpan Promised)> AskSilenceAsync() =>
        _inbox.InvokeAsync<(TimeSpan, TimeSpan)>(
            (done, _) => done.SetResult((_core.LeaderSilence ?? TimeSpan.MaxValue, _services.Peers.ShortestTimeout))
        );

    /// <inheritdoc cref="IExecutingStateMachine.WhyNotSwitch"/>
    internal string? WhyNotSwitch =>
        View.IsWitness ? null
        : View.Halted is null ? _apply.WhyNotSwitch
        : "has stopped applying entries";

    /// <inheritdoc cref="StateComparison.Evaluate"/>
    internal Task<DigestVerdict> EvaluateComparisonAsync(LogIndex entry) =>
        _inbox.InvokeAsync<DigestVerdict>((done, _) => done.SetResult(_comparison.Evaluate(entry)));

    /// <summary>Returns whether this node has applied all entries that leaders of earlier terms committed.</summary>
    internal Task<bool> HasAppliedEarlierTermsAsync() =>
        _inbox.InvokeAsync<bool>(
            (done, _) =>
                done.SetResult(
                    _apply.Applied >= _core.Log.Base.Index
                        && _apply.Applied <= _core.Log.Last.Index
                        && _core.Log.TermAt(_apply.Applied) == _core.Term
                )
        );

    /// <inheritdoc cref="RaftCore.IsMemberHalted"/>
    internal Task<bool> IsMemberHaltedAsync(NodeId member) =>
        _inbox.InvokeAsync<bool>((done, _) => done.SetResult(_core.IsMemberHalted(member)));

    /// <inheritdoc cref="Leadership.LeaderKnownToken"/>
    internal CancellationToken TouchToken => _leadership.LeaderKnownToken;

    /// <inheritdoc cref="Leadership.LeaderChangeToken"/>
    internal CancellationToken Reign => _leadership.LeaderChangeToken;

    /// <inheritdoc cref="OutageWatch.OutageError"/>
    internal RejectedException? OutageError => _outage.OutageError;

    /// <inheritdoc cref="GroupMembers.WhyRemoved"/>
    internal RejectedException? WhyRemoved => _members.WhyRemoved;

    /// <inheritdoc cref="GroupMembers.OwnAddress"/>
    internal string OwnAddress => _members.OwnAddress;

    /// <inheritdoc cref="GroupAnnouncer.HasReplayed"/>
    internal bool HasReplayed => _announcer.HasReplayed;

    /// <inheritdoc cref="GroupInbox.Receive"/>
    internal void Receive(ReceivedMessage message) => _inbox.Receive(message);

    /// <inheritdoc cref="GroupInbox.ScheduleFull"/>
    internal void ScheduleFull() => _inbox.ScheduleFull();

    /// <inheritdoc cref="GroupQuiescence.WakeUp"/>
    internal void WakeUp() => _quiescence.WakeUp();

    internal void ReportUnreachable(NodeId node) => _inbox.Post(now => _core.ReportUnreachable(node, now));

    /// <inheritdoc cref="WriteIntake.WriteAsync"/>
    internal ValueTask<WriteResult> WriteAsync(
        WriteForm form,
        ReadOnlyMemory<byte> command,
        in WriteOptions options,
        CancellationToken cancellation,
        byte hops = 0
    ) => _intake.WriteAsync(form, command, options, cancellation, hops);

    /// <summary>The write lock; null if the state machine can't replicate effects.</summary>
    internal WriteLock? WriteLock => _writes.Pipeline?.Lock;

    /// <summary>Grants the write lock without a turn, if it is free and no write is waiting or in flight.</summary>
    internal bool TryGrantFreeLock(LockRequest request) =>
        TryRunBetweenTurns(
            static state =>
                state.Group is { IsStopped: false, _inbox.HasWrites: false } group
                && group._writes.Pipeline!.TryGrantFreeLock(state.Request, group.Now),
            (Group: this, Request: request)
        );

    /// <inheritdoc cref="WriteIntake.Admit"/>
    internal ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command, in WriteOptions options, bool isFromNode)
    {
        command = isFromNode ? command : _intake.Unmark(command);
        try
        {
            return Contracts.Admit(command);
        }
        catch (RejectedException) when (_resolver.IsSettled(options))
        {
            // An earlier leader accepted this write. Its retry only fetches the result, so it must not be rejected.
            return command;
        }
    }

    /// <inheritdoc cref="WriteIntake.Resubmit"/>
    internal void Resubmit(PendingWrite write, in WriteOptions options, bool isInDoubt) =>
        _intake.Resubmit(write, options, isInDoubt);

    /// <summary>Called when a forwarded write has completed.</summary>
    internal void OnForwarded(PendingWrite write) => _intake.Drop(write);

    /// <inheritdoc cref="WriteResolver.ResolveAsync"/>
    internal ValueTask<ResolvedWrite> ResolveAsync(WriteId write, TimeSpan timeout) =>
        _resolver.ResolveAsync(write, timeout);

    /// <inheritdoc cref="WriteResolver.IsSettledAsync"/>
    internal ValueTask<bool> IsSettledAsync(WriteOptions write, CancellationToken cancellation) =>
        _resolver.IsSettledAsync(write, cancellation);

    internal WriteOrigin Origin => _intake.Origin;

    /// <summary>Proposes that all nodes skip the entry at which this group is halted.</summary>
    internal ValueTask<WriteResult> SkipAsync(LogIndex entry, TimeSpan timeout, CancellationToken cancellation) =>
        WriteAsync(
            WriteForm.SkipEntry,
            new SkipCommand(entry).Encode(),
            new WriteOptions { Timeout = timeout },
            cancellation
        );

    /// <summary>
    /// Stops accepting writes from local callers, and waits until the accepted ones complete or the time limit expires.
    /// </summary>
    internal async Task DrainAsync(TimeSpan limit)
    {
        _intake.BeginDraining();
        Instant deadline = _services.Clock.Now + limit;
        try
        {
            while (
                _services.Clock.Now < deadline
                && await _inbox.InvokeAsync<bool>((done, _) => done.SetResult(HasCallers))
            )
            {
                await Task.Delay(DrainPause, _services.Clock.Time, CancellationToken.None);
            }
        }
        catch (RejectedException)
        {
            // The group has already stopped and failed all of its callers.
        }
    }

    // QueuedBytes covers writes that are queued here or were forwarded.
    private bool HasCallers => QueuedBytes > 0 || _appended.HasCallers;

    /// <inheritdoc cref="GroupReads.ReadAsync"/>
    internal ValueTask<QueryResult> ReadAsync(
        ReadConsistency consistency,
        ReadOnlyMemory<byte>? query,
        TimeSpan timeout,
        CancellationToken cancellation,
        Action<IStateMachine>? visit = null,
        TimeSpan answerTime = default,
        Func<CancellationToken, ValueTask>? ask = null,
        bool isConfirmationOnly = false,
        bool isServed = false
    ) =>
        _reads.ReadAsync(
            consistency,
            query,
            timeout,
            cancellation,
            visit,
            answerTime,
            ask,
            isConfirmationOnly,
            isServed
        );

    /// <inheritdoc cref="GroupReads.UseOf"/>
    internal QueryUse UseOf(ReadOnlyMemory<byte>? query) => _reads.UseOf(query);

    /// <inheritdoc cref="GroupReads.ServeCallAsync"/>
    internal ValueTask<QueryResult> ServeCallAsync(
        ReadCall call,
        QueryUse use,
        CallRequest request,
        CancellationToken cancellation
    ) => _reads.ServeCallAsync(call, use, request, cancellation);

    /// <summary>Reads committed entries, up to the requested count or as many as fit.</summary>
    internal Task<LogPage> ReadLogAsync(LogIndex first, int count)
    {
        _inbox.ThrowIfClosed();
        LogIndex commit = Commit;
        return commit < first
            ? Task.FromResult(new LogPage([], IsMissing: false))
            : _log.Reader.ReadPageAsync(first, LogIndex.Min(commit, first + (ulong)(count - 1)), _apply.Voids);
    }

    /// <summary>Reads the raw bytes of committed entries, up to the size limit.</summary>
    internal Task<EntryPage> ReadEntriesAsync(LogIndex first, int bytesMax)
    {
        _inbox.ThrowIfClosed();
        LogIndex last = _view.Readable;
        return last < first
            ? Task.FromResult(new EntryPage([], last, IsCut: false))
            : _log.Reader.ReadEntriesAsync(first, last, bytesMax);
    }

    /// <summary>
    /// Opens the newest snapshot on this node's disk. Returns null if there is no snapshot that contains a state.
    /// </summary>
    internal async Task<SnapshotReader?> OpenSnapshotAsync()
    {
        EntryId newest = await _inbox.InvokeAsync<EntryId>((done, _) => done.SetResult(_snapshots.Newest));
        if (newest == EntryId.Zero || View.IsWitness)
        {
            return null;
        }

        var opened = new TaskCompletionSource<SnapshotReader?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _services.Lane.PostRead(() =>
        {
            try
            {
                opened.SetResult(_services.Snapshots.Open(Id, newest));
            }
            catch (Exception exception) when (exception is SnapshotException or DiskException)
            {
                opened.SetException(exception);
            }
        });
        return await opened.Task;
    }

    internal Task<RaftStatus> StatusAsync() =>
        _inbox.InvokeAsync<RaftStatus>((done, now) => done.SetResult(_core.Status(now)));

    /// <inheritdoc cref="Leadership.TransferAsync"/>
    internal Task<TransferResult> TransferAsync(NodeId? target, TimeSpan timeout, bool isLeaving = false) =>
        WriteLock is { Drain: not null } writeLock && target != View.Leader
            ? writeLock.PauseForAsync(isLeaving ? TimeSpan.MaxValue : timeout * HolderShare, waited =>
                _leadership.TransferAsync(target, isLeaving ? timeout : WaitTime.Clamp(timeout - waited), isLeaving)
            )
            : _leadership.TransferAsync(target, timeout, isLeaving);

    /// <summary>Returns the voter that a transfer without a target would choose, or null if there is none.</summary>
    internal Task<NodeId?> FindSuccessorAsync() =>
        _inbox.InvokeAsync<NodeId?>((done, _) => done.SetResult(_core.Successor));

    /// <inheritdoc cref="Leadership.YieldAsync"/>
    /// <remarks>Checks before it pauses the write lock, because a refused claimant keeps asking.</remarks>
    internal async Task<string?> YieldLeadershipAsync(NodeId claimant, Term term, TimeSpan delay) =>
        WriteLock is { Drain: not null } writeLock
            ? await _inbox.InvokeAsync<string?>(
                (done, now) => done.SetResult(_leadership.WhyNotYield(claimant, term, now))
            ) ?? await writeLock.PauseForAsync(TimeSpan.MaxValue, _ => _leadership.YieldAsync(claimant, term, delay))
            : await _leadership.YieldAsync(claimant, term, delay);

    /// <inheritdoc cref="Leadership.LastRequested"/>
    internal RequestedTransfer? LastRequestedTransfer => _leadership.LastRequested;

    /// <inheritdoc cref="LeadershipDeferral.WhyUnfit"/>
    internal Task<string?> WhyUnfitToLeadAsync() =>
        _inbox.InvokeAsync<string?>((done, now) => done.SetResult(_deferral.WhyUnfit(now)));

    /// <summary>Holds commands until <see cref="ReleaseCommands"/>. Call before the first write is submitted.</summary>
    internal void HoldCommands() => _writes.HoldCommands();

    /// <inheritdoc cref="WriteProposer.ReleaseCommands"/>
    internal void ReleaseCommands() => _inbox.Post(_ => _writes.ReleaseCommands());

    /// <inheritdoc cref="GroupMembers.PlanAsync"/>
    internal Task<MembersPlan> PlanMembersAsync(MembersRequest request) => _members.PlanAsync(request);

    /// <inheritdoc cref="GroupMembers.ListAsync"/>
    internal Task<MembersView> ListMembersAsync() => _members.ListAsync();

    /// <inheritdoc cref="GroupMembers.ChangeAsync"/>
    internal Task<LogIndex> ChangeMembersAsync(MembersRequest request) => _members.ChangeAsync(request);

    /// <inheritdoc cref="GroupMembers.PendingEdits"/>
    internal PendingEdit[] PendingEdits => _members.PendingEdits;

    /// <inheritdoc cref="GroupMembers.PeerNodes"/>
    internal NodeId[] PeerNodes => _members.PeerNodes;

    /// <inheritdoc cref="GroupMembers.Listings"/>
    internal ListingRow[] Listings => _members.Listings;

    /// <inheritdoc cref="RaftCore.ReportState"/>
    internal void ReportState() => _inbox.Post(_core.ReportState);

    /// <inheritdoc cref="GroupMembers.DescribeAsync"/>
    internal Task<GroupInfo> DescribeAsync() => _members.DescribeAsync();

    /// <inheritdoc cref="GroupMembers.Poll"/>
    internal MemberStatus[] PollMembers() => _members.Poll();

    /// <summary>Records an authoritative report that a committed configuration no longer includes this node.</summary>
    /// <param name="index">The configuration's index.</param>
    /// <param name="shallStop">Whether the node was asked to stop.</param>
    /// <param name="successors">The addresses of some or all members of that configuration.</param>
    internal void OnRemoved(LogIndex index, bool shallStop, ImmutableArray<(NodeId Node, string Address)> successors) =>
        _inbox.Post(now =>
        {
            if (!_members.OnRemoval(index, successors, now))
            {
                return;
            }

            if (_members.RemovedReadError is { } removed)
            {
                _reads.EndConfirming(removed);
                _reads.EndWaiting(removed);
            }

            _services.Removed?.Invoke(new Removal(Id, index, shallStop) { Successors = successors });
        });

    /// <inheritdoc cref="GroupAnnouncer.WaitAsync"/>
    internal Task<LogIndex> WaitForGroupsAsync() => _announcer.WaitAsync();

    /// <summary>
    /// Bootstraps this group with the initial members, after another group's log has recorded the creation. Does
    /// nothing if the group has already started on this node.
    /// </summary>
    /// <param name="members">The initial members, which must be the same on every member.</param>
    /// <param name="isFirst">
    /// Whether this node campaigns immediately, so that the group need not wait for an election timeout.
    /// </param>
    internal void Bootstrap(Membership members, bool isFirst) =>
        _inbox.Post(now =>
        {
            if (_core.Found(members, now) && isFirst)
            {
                _core.Campaign(now);
            }
        });

    /// <summary>
    /// Withdraws the assumption that this group has lost log entries: the node has learned that the group was created
    /// after the previous process exited.
    /// </summary>
    internal void DisproveLoss() => _inbox.Post(_core.DisproveLoss);

    /// <summary>
    /// Rewrites the group's state record in the log (<see cref="GroupRow"/>). The write wakes the log writer, which
    /// then also does its other pending work, such as starting a new segment.
    /// </summary>
    internal void WriteRow() => _inbox.Post(_ => _log.WriteRow());

    internal void StorageFailed(StorageFailedException failure) => _inbox.Post(now => FailLog(failure, now));

    /// <summary>Reports a message for the node's operator.</summary>
    internal void ReportNotice(string text) => _services.Failure.ReportNotice(Id, text);

    /// <inheritdoc cref="Snapshotter.TakeAsync"/>
    internal Task<EntryId> TakeSnapshotAsync() => _snapshots.TakeAsync();

    /// <inheritdoc cref="StateRepair.FindSnapshotAsync"/>
    internal Task<SnapshotPlace> FindSnapshotAsync(SnapshotPlace wanted) => _repair.FindSnapshotAsync(wanted);

    /// <inheritdoc cref="StateRepair.RenewSnapshotAsync"/>
    internal Task<SnapshotPlace> RenewSnapshotAsync(LogIndex beyond) => _repair.RenewSnapshotAsync(beyond);

    /// <inheritdoc cref="StateRepair.LacksStateAsync"/>
    internal Task<bool> LacksStateAsync() => _repair.LacksStateAsync();

    /// <inheritdoc cref="StateRepair.ExpectStateAsync"/>
    internal Task<Snapshot?> ExpectStateAsync(SnapshotPlace place) => _repair.ExpectStateAsync(place);

    /// <summary>Offers a member a snapshot that another node holds.</summary>
    /// <returns>
    /// False if this node is not the leader, the member needs no snapshot, or the snapshot's last entry is not a
    /// committed entry in the local log.
    /// </returns>
    internal Task<bool> OfferSnapshotAsync(NodeId member, SnapshotPlace held) =>
        _inbox.InvokeAsync<bool>((done, now) => done.SetResult(_core.OfferInstead(member, held.Last, held.Bytes, now)));

    /// <inheritdoc cref="Snapshotter.OnFetched"/>
    internal void SnapshotFetched(EntryId last) => _inbox.Post(now => _snapshots.OnFetched(last, now));

    /// <inheritdoc cref="Snapshotter.OnFetchFailed"/>
    internal void SnapshotFetchFailed(EntryId last) => _inbox.Post(now => _snapshots.OnFetchFailed(last, now));

    internal void SnapshotProgress(EntryId last, long bytes) =>
        _inbox.Post(now => _core.SnapshotProgress(last, bytes, now));

    /// <inheritdoc cref="GroupSpace.ReclaimForDownloadAsync"/>
    internal Task ReclaimForDownloadAsync(CancellationToken cancellation) =>
        _space.ReclaimForDownloadAsync(cancellation);

    /// <inheritdoc cref="Snapshotter.Retake"/>
    internal void SnapshotBroken(EntryId last, Exception cause) =>
        _inbox.Post(now => _snapshots.Retake(last, cause.Message, now));

    /// <summary>Replaces the newest snapshot, after another process has deleted or replaced its file.</summary>
    internal void SnapshotLost(string change) => _inbox.Post(now => _snapshots.Retake(_snapshots.Newest, change, now));
}
