using Graft.Consensus;

namespace Graft;

/// <summary>
/// The leader's write path under effects replication: executes commands in the order of their admission, and appends
/// their effects (docs/internals/effects.md).
/// </summary>
/// <remarks>
/// <para>
/// While the pipeline is <em>active</em>, every entry with an envelope passes through its queue. The pipeline is active
/// on a leader whose group has switched to effects or is about to.
/// </para>
/// <para>
/// Each execution builds on the previous one, whether or not that one is committed. Whenever an execution turns out not
/// to be applied, the pipeline <em>resets</em>: it closes the executor, <em>drains</em> (waits until the whole log is
/// applied), and starts again with the first write that has had no effect.
/// </para>
/// </remarks>
internal sealed class EffectsPipeline
{
    // How long a finished execution waits for later ones, so that they share a turn and a batch.
    private static readonly TimeSpan CollectDelay = TimeSpan.FromMilliseconds(1);

    // With this many jobs waiting for the executor, batches are sent only once per interval. A batch costs the cluster
    // about as much as twenty executions, and the writes wait longer than the interval in any case.
    private const int BacklogJobs = 128;
    private static readonly TimeSpan BacklogInterval = TimeSpan.FromMilliseconds(4);

    // Transactions commit one by one, so while more are expected, their commits are sent only once per interval.
    private static readonly TimeSpan CommitInterval = TimeSpan.FromMilliseconds(8);

    // The queue is stalled once its oldest write has waited this long.
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(1);

    private readonly RaftCore _core;
    private readonly SeededRandom _random;
    private readonly ApplyPipeline _apply;
    private readonly LocalLog _log;
    private readonly LeadershipDeferral _deferral;
    private readonly WriteIntake _intake;
    private readonly BatchWindow _window;
    private readonly AppendedWrites _appended;
    private readonly ProposalValidator _validator;
    private readonly WriteQueue _queue;
    private readonly LeaderExecutor _executor;
    private readonly EffectsAppender _appender;
    private readonly WriteDispatcher _dispatcher;
    private readonly QueueDeadlines _deadlines;
    private readonly BatchLinger _linger;
    private readonly ExecutionCounters _counters;
    private readonly WriteSlot? _slot;
    private Phase _phase;
    private Term _term;
    private Instant _collectAt = Instant.Never;
    private bool _hasWorkForNextTurn;
    private bool _awaitsCommits;

    internal EffectsPipeline(WritePath path, IExecutingStateMachine machine, ExecutionCrashMarker crashes)
    {
        (_core, _random, _apply, _log, _deferral) = (path.Core, path.Random, path.Apply, path.Log, path.Deferral);
        (_intake, _window, _appended, _validator) = (path.Intake, path.Window, path.Appended, path.Validator);
        GroupId group = path.Settings.Group;
        var numbers = new InFlightNumbers();
        _counters = path.Meters.Executions;
        _queue = new WriteQueue(numbers);
        _slot = path.Services.LimitsOf(group) is { } limits ? new WriteSlot(limits, path.Inbox) : null;
        _executor = new LeaderExecutor(
            path.Services,
            path.Settings,
            machine,
            path.Applier,
            _window,
            path.Inbox,
            crashes,
            _counters
        );
        _appender = new EffectsAppender(
            path.Settings,
            _core,
            _log,
            path.Poison,
            _intake,
            _window,
            _appended,
            numbers,
            _counters,
            () => EffectsAppender.IsCacheFull(group, path.Applier.State.Sessions, path.Services)
        );
        _dispatcher = new WriteDispatcher(
            group,
            _core,
            machine,
            _apply,
            path.Applier,
            _deferral,
            _intake,
            _validator,
            _queue,
            numbers,
            _executor,
            _appender,
            _slot
        );
        _deadlines = new QueueDeadlines(group, _core, _random, path.Applier, _intake, _queue, numbers) { Slot = _slot };
        _linger = new BatchLinger(path.Inbox);
        Lock = new WriteLock(path, _queue, numbers);
    }

    private enum Phase
    {
        Inactive,
        Draining,
        Running,
    }

    private enum Progress
    {
        Continue,
        Wait,
        Reset,
    }

    internal WriteLock Lock { get; }

    /// <summary>The status as of the last turn. Thread-safe.</summary>
    internal ExecutionStatus Status => _counters.Status;

    /// <summary>The number of jobs that wait for the executor.</summary>
    internal int JobsQueued => _executor.Runner?.JobsQueued ?? 0;

    internal bool IsActive => _phase != Phase.Inactive;

    internal Instant NextDeadline =>
        Instant.Earlier(
            Instant.Earlier(_collectAt, _linger.EndsAt),
            Instant.Earlier(_executor.NextDeadline, Lock.NextDeadline)
        );

    /// <summary>Whether there is work that no other event will start a turn for.</summary>
    internal bool WantsTurn =>
        (_executor.HasReported && !_window.IsCommitExpectedSoon)
        || (_hasWorkForNextTurn && !_window.IsBusy)
        || (_awaitsCommits && !Lock.ExpectsCommits);

    private bool MayLead =>
        _core.Role == Role.Leader && !_core.IsTransferring && _apply.Halted is null && _log.Failure is null;

    /// <inheritdoc cref="WriteDispatcher.IsSwitch"/>
    internal bool IsSwitch(PendingWrite write) => _dispatcher.IsSwitch(write);

    /// <summary>Activates the pipeline of a group that has not switched, for a switch command.</summary>
    /// <returns>False if this node can't act as the leader now.</returns>
    internal bool TryBeginSwitch()
    {
        if (MayLead)
        {
            (_phase, _term, _hasWorkForNextTurn) = (Phase.Draining, _core.Term, true);
        }

        return IsActive;
    }

    /// <summary>Reacts to changes of leadership and to applied entries. Call in every turn.</summary>
    /// <returns>The writes that the pipeline gives up because it is no longer active, in order.</returns>
    internal PendingWrite[] Follow(Instant now)
    {
        (_hasWorkForNextTurn, _awaitsCommits) = (false, false);
        _executor.BeginTurn(now);
        PendingWrite[] returned = IsActive && (!MayLead || _term != _core.Term) ? Deactivate() : [];
        if (!IsActive && MayLead && _apply.ReplicatesEffects)
        {
            (_phase, _term) = (Phase.Draining, _core.Term);
        }

        if (!IsActive)
        {
            Lock.Clear();
            Publish();
            return _appended.Voided.Count == 0 ? returned : [.. _appended.TakeVoided(), .. returned];
        }

        FollowStall(now);
        (ExecutionId expected, long heldBytes) = _appender.Settle(_apply.Applied);
        _executor.Runner?.Release(heldBytes);
        if (
            _phase == Phase.Running
            && (expected.IsAfter(_apply.LastExecution) || _apply.IsRestoring || _executor.IsUnusable)
        )
        {
            Reset(now);
        }

        return returned;
    }

    // Keep-alives and retries time out in a stalled queue. If that time counted, a long execution would expire every
    // session, including the one that holds the execution's result.
    private void FollowStall(Instant now)
    {
        QueuedWrite? oldest = _queue.FirstDispatched ?? _queue.FirstWaiting;
        bool isStalled =
            oldest is not null && _apply.Sessions.HoldAt(oldest.Envelope.SessionTicks + StallTime.Ticks, now);
        _deferral.HasLongWrite = oldest?.Job is { } job && (isStalled || job.PartsAppended > 0);
    }

    /// <summary>Stamps writes and adds them to the queue. The pipeline must be active.</summary>
    internal void Admit(List<PendingWrite> writes, Instant now)
    {
        if (writes.Count == 0)
        {
            return;
        }

        (long wall, long session) = (_deferral.TimeForEntries(now), _apply.Sessions.NowLeading(now));
        foreach (PendingWrite write in writes)
        {
            if (_intake.ValidateBeforeProposal(write) is { } rejection)
            {
                _intake.Refuse(write, rejection);
            }
            else
            {
                Lock.Admit(new QueuedWrite(write, wall, _random.NextUInt64(), session), now);
            }
        }

        writes.Clear();
    }

    /// <summary>Moves the queued writes forward. The pipeline must be active.</summary>
    /// <param name="mayAppend">Whether the <see cref="BatchWindow"/> is open.</param>
    /// <param name="now">The current time.</param>
    /// <returns>The writes that the pipeline gives up because the group has not switched, in order.</returns>
    internal PendingWrite[] Advance(bool mayAppend, Instant now)
    {
        if (now >= _collectAt)
        {
            _collectAt = Instant.Never;
            _executor.Runner?.RequestReport();
        }

        Lock.Revoke(now);
        if (_slot is { BytesMax: var bytesMax })
        {
            _appender.BytesMax = bytesMax;
            _executor.Runner?.BytesMax = bytesMax;
        }

        _window.SetLockInUse(Lock.IsInUse);
        _awaitsCommits = _queue.Count > 0 && now < _window.ProposedAt + CommitInterval && Lock.ExpectsCommits;
        bool isDeferred = FindDeferral(now) is not null;
        _linger.Update(
            waiting: Lock.IsInUse || _awaitsCommits ? 0 : _queue.Count - _queue.DispatchedCount,
            inFlight: _queue.DispatchedCount + _appender.UnappliedCount,
            isExecuting: _executor.Runner is { IsBusy: true },
            now
        );

        // Repeat, because appending a write can unblock a waiting one.
        int before;
        do
        {
            if (_phase == Phase.Draining && !TryEndDraining(now))
            {
                break;
            }

            if (!_linger.IsHolding)
            {
                _dispatcher.Dispatch(now);
                _linger.SetBlocked(_queue.FirstWaiting is not null);
            }

            _executor.Runner?.Run();
            before = _queue.Count;
            if (mayAppend && !isDeferred && !TryAppendFinished(now))
            {
                Reset(now);
            }
        } while (_phase == Phase.Running && _queue.Count < before && _queue.FirstWaiting is not null);

        Lock.Advance(_phase == Phase.Running, _executor.Runner, now);

        // Taking parts lets the runner read more.
        _executor.Runner?.Run();
        _hasWorkForNextTurn |= !mayAppend && _queue.DispatchedCount > 0;
        ScheduleCollection(now, FindDeferral(now));
        PendingWrite[] returned = HasSwitchFailed ? Deactivate() : [];
        Publish();
        return returned;
    }

    /// <summary>Grants a free lock between two turns, if every write has been applied.</summary>
    /// <remarks>Nothing else can make progress then, and a holder without waiters needs no deadline.</remarks>
    internal bool TryGrantFreeLock(LockRequest request, Instant now)
    {
        if (
            _phase != Phase.Running
            || !MayLead
            || _term != _core.Term
            || _queue.Count + _appended.Voided.Count > 0
            || _apply.Applied < _core.Log.Last.Index
            || !Lock.TryGrantIfFree(request, _executor.Runner, now)
        )
        {
            return false;
        }

        _window.SetLockInUse(true);
        _dispatcher.ReportWaiters(isLockInUse: true);
        return true;
    }

    /// <inheritdoc cref="QueueDeadlines.Expire"/>
    internal Instant Expire(Instant now)
    {
        int before = _queue.Count;
        Instant next = _deadlines.Expire(now, isDraining: _phase == Phase.Draining);
        if (_queue.Count < before)
        {
            _hasWorkForNextTurn = true;
            _executor.Runner?.RemoveWithdrawn();
        }

        return Instant.Earlier(next, Lock.Expire(now, isDraining: _phase == Phase.Draining));
    }

    /// <summary>Closes the executor and empties the queue.</summary>
    /// <returns>The writes that were in the queue, in order. None of them has had any effect.</returns>
    internal PendingWrite[] Deactivate()
    {
        _executor.Close();
        _executor.Excuse();
        _linger.Release();
        _queue.Rewind(_appender.TakeBatch());
        _appender.Settle(new LogIndex(ulong.MaxValue));
        PendingWrite[] writes = [.. _queue.TakeAll(), .. Lock.Clear()];
        (_phase, _collectAt) = (Phase.Inactive, Instant.Never);
        _deferral.HasLongWrite = false;
        _window.SetExecutionEndingSoon(false);
        Publish();
        return writes;
    }

    /// <inheritdoc cref="LeaderExecutor.StopAsync"/>
    internal Task StopAsync()
    {
        _slot?.Dispose();
        return _executor.StopAsync();
    }

    private bool NeedsSlot =>
        _appender.UnappliedBytes > WriteSlot.FreeBytesMax || _executor.Runner?.IsLight(WriteSlot.FreeBytesMax) == false;

    private bool HasSwitchFailed =>
        _phase == Phase.Running
        && !_apply.ReplicatesEffects
        && _queue.DispatchedCount == 0
        && (_queue.FirstWaiting is not { } next || !IsSwitch(next.Write));

    private void Publish()
    {
        string? problem = _apply.ReplicatesEffects ? _executor.Problem : null;
        _deferral.CannotExecute = IsActive && problem is not null;
        _deferral.LacksExecutor = problem is not null && !_executor.IsSupported;
        _window.SetLockInUse(Lock.IsInUse);
        _dispatcher.ReportWaiters(Lock.IsInUse);
        _slot?.EndTurn(NeedsSlot);
        _counters.Publish(_apply.ReplicatesEffects, _queue.Count, problem);
    }

    // Returns the time until which finished jobs wait for the jobs behind them, or null if they need not wait.
    private Instant? FindDeferral(Instant now)
    {
        if (_awaitsCommits)
        {
            return _window.ProposedAt + CommitInterval;
        }

        if (_executor.Runner is not { IsBusy: true } runner)
        {
            return null;
        }

        Instant batchAt = _window.ProposedAt + BacklogInterval;
        return now < batchAt && runner.JobsQueued >= BacklogJobs ? batchAt
            : now < _linger.CollectsAt ? _linger.CollectsAt
            : null;
    }

    // A busy runner reports when it runs out of jobs. If that takes too long, we collect the finished jobs ourselves.
    // Either way a turn follows soon, so new writes need not start one. A lone job is reported when it ends, and a
    // deadline for it would only wake the timer's thread twice.
    private void ScheduleCollection(Instant now, Instant? deferredTo)
    {
        if (deferredTo is { } batchAt && _phase == Phase.Running)
        {
            _collectAt = batchAt;
        }
        else if (_queue.DispatchedCount < 2 || _executor.Runner is not { IsBusy: true } runner)
        {
            _collectAt = Instant.Never;
        }
        else if (_collectAt == Instant.Never && !runner.IsReportRequested)
        {
            _collectAt = now + CollectDelay;
        }

        // While writes are held, the inbox starts a turn once enough of them have arrived.
        _window.SetExecutionEndingSoon(_collectAt != Instant.Never || _linger.IsHolding);
    }

    private void Reset(Instant now)
    {
        if (_executor.Runner?.Failure is { } failure)
        {
            _executor.Fail(failure, now);
        }

        if (!Planted.OverlayKept || _executor.Runner is not { IsEnded: false } || _executor.IsUnusable)
        {
            _executor.Close();
        }

        _queue.Rewind(_appender.TakeBatch());
        (_phase, _hasWorkForNextTurn) = (Phase.Draining, true);
    }

    private bool TryEndDraining(Instant now)
    {
        if (_apply.Applied < _core.Log.Last.Index || _apply.IsRestoring)
        {
            return false;
        }

        if (_apply.IsStaging)
        {
            // Any command entry makes all nodes discard their staged parts.
            _appender.AppendKeepAlive(_deferral.TimeForEntries(now), _apply.Sessions.NowLeading(now), now);
            return false;
        }

        if (_appended.Voided.Count > 0)
        {
            // Later stamps than those of the writes behind could expire the sessions of those writes.
            EntryEnvelope? next = _queue.FirstWaiting?.Envelope;
            long wall = next?.WallTicks ?? _deferral.TimeForEntries(now);
            long session = next?.SessionTicks ?? _apply.Sessions.NowLeading(now);
            _queue.Rewind(Stamp(_appended.TakeVoided(), wall, session));
        }

        if (Planted.OverlayKept && _executor.Runner is { } kept)
        {
            kept.Last = _apply.LastExecution;
        }

        _dispatcher.Restart();
        _appender.Restart();
        _validator.Space.ForgetAdmitted();
        _phase = Phase.Running;
        return true;
    }

    private QueuedWrite[] Stamp(PendingWrite[] writes, long wall, long session) =>
        Array.ConvertAll(writes, write => new QueuedWrite(write, wall, _random.NextUInt64(), session));

    /// <summary>Appends the dispatched writes, up to the first one that is not finished.</summary>
    /// <returns>False if the pipeline must be reset.</returns>
    private bool TryAppendFinished(Instant now)
    {
        Progress progress = Progress.Continue;
        while (progress == Progress.Continue && _appender.HasRoom && _queue.FirstDispatched is { } next)
        {
            progress = next.Job is { } job ? Append(next, job, now) : Append(next, now);
            if (_appender.IsBatchFull && !_appender.TryFlush(now))
            {
                return false;
            }
        }

        return _appender.TryFlush(now) && progress != Progress.Reset;
    }

    private Progress Append(QueuedWrite next, Instant now)
    {
        _queue.RemoveFirstDispatched();
        if (next.Write.IsEnded)
        {
            _intake.Drop(next.Write);
        }
        else if (
            (next.IsFenced ? _validator.ValidateLogSpace() : _validator.Validate(next.Write, now)) is { } rejection
        )
        {
            _intake.Refuse(next.Write, rejection);
        }
        else
        {
            _appender.Add(next);
        }

        return Progress.Continue;
    }

    private Progress Append(QueuedWrite next, ExecutionJob job, Instant now)
    {
        if (!TryLogSessionClock(next, job, now))
        {
            return Progress.Reset;
        }

        switch (job.State)
        {
            case JobState.Executed:
                return AppendExecuted(next, job, now);
            case JobState.Withdrawn:
                _queue.RemoveFirstDispatched();
                _intake.Drop(next.Write);
                return Progress.Continue;
            case JobState.Failed when job.Failure is ExecutorBugException bug && next.Bug is null:
                next.Bug = bug.Message;
                return Progress.Reset;
            case JobState.Failed:
                if (job.Failure is not RejectedException rejection)
                {
                    _executor.Fail(job.Failure!, now);
                    rejection = _dispatcher.CreateUnfitError(_executor.Problem!);
                }
                else if (rejection.Reason == RejectReason.DiskFull)
                {
                    _validator.Space.Demand(DiskPressure.Urgent, now);
                }

                _queue.RemoveFirstDispatched();
                _intake.Refuse(next.Write, rejection);

                // Before the switch, an executor serves only one command.
                return job.EndsExecutor || !_apply.ReplicatesEffects ? Progress.Reset : Progress.Continue;
            default:
                return Progress.Wait;
        }
    }

    // A write that outlives its call gets a number that is valid only near the write's session time. The next leader
    // continues from the last session time in the log, which is arbitrarily old if no client uses sessions.
    private bool TryLogSessionClock(QueuedWrite next, ExecutionJob job, Instant now)
    {
        EntryEnvelope envelope = next.Envelope;
        long logged = Math.Max(_apply.Sessions.Applied, _appender.KeepAliveTicks);
        if (
            envelope.SessionTicks - logged <= QueueDeadlines.ClockLagMax.Ticks
            || job.PartsAppended > 0
            || job.NeedsIndex
            || !_apply.ReplicatesEffects
            || _log.LacksSpace
        )
        {
            return true;
        }

        if (!_appender.TryFlush(now))
        {
            return false;
        }

        _appender.AppendKeepAlive(envelope.WallTicks, envelope.SessionTicks, now);
        return true;
    }

    private Progress AppendExecuted(QueuedWrite next, ExecutionJob job, Instant now)
    {
        _executor.Recover();
        if (next.MayTrim && _validator.Admission.FindTrim(job) is { } trim)
        {
            _queue.Rewind([next.StampTrim(_intake.CreateInternal(trim, now))]);
            return Progress.Reset;
        }

        RejectedException? rejection = _validator.ValidateLogSpace();
        if (rejection is not null || !_validator.Admission.TryAdmit(job, now, out rejection))
        {
            if (rejection is null)
            {
                return Progress.Wait;
            }

            _queue.RemoveFirstDispatched();
            _intake.Refuse(next.Write, rejection);
            return Progress.Reset;
        }

        if (job.Execution.Parts is not null && AppendParts(next, job, now) is var progress and not Progress.Continue)
        {
            return progress;
        }

        if (!_appender.TryAdd(next, job))
        {
            return Progress.Reset;
        }

        _queue.RemoveFirstDispatched();
        return job.EndsExecutor ? Progress.Reset : Progress.Continue;
    }

    private Progress AppendParts(QueuedWrite next, ExecutionJob job, Instant now)
    {
        ExecutorRunner runner = _executor.Runner!;
        while (_appender.HasRoomForPart && runner.TryPeekPart(out ArraySegment<byte> part))
        {
            if (!_appender.TryFlush(now) || !_appender.TryAppendPart(next, job, part, now))
            {
                return Progress.Reset;
            }

            runner.RemovePart();
        }

        return runner.IsTransferComplete ? Progress.Continue : Progress.Wait;
    }
}
