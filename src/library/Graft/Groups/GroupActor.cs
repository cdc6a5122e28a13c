using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The actor that runs one Raft group on this node, passing inputs to the Raft core and dispatching the core's output.
/// </summary>
/// <remarks>
/// <para>
/// A turn is one run of the actor. Inputs accumulate while a turn runs, and the next turn processes all of them:
/// messages, disk completions, writes, reads and the clock tick. The core's output is dispatched together at the end of
/// the turn. An idle group therefore responds immediately, and a busy one works in batches that grow with the load.
/// Most turns of a busy group skip its maintenance, as <see cref="TurnPlanner"/> decides.
/// </para>
/// <para>
/// A turn never blocks. The disk, the network and the state machine run concurrently and report to the
/// <see cref="GroupInbox"/>. Each part of the group's state is owned by one component, as listed in
/// <c>ARCHITECTURE.md</c>. A component calls only the components passed to its constructor, never this class; events
/// that affect all of them go through <see cref="IGroupControl"/>.
/// </para>
/// </remarks>
internal sealed partial class GroupActor : Actor, IDeadline, IGroupControl
{
    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly GroupInbox _inbox;
    private readonly PublishedView _view;
    private readonly ApplyPipeline _apply;
    private readonly LocalLog _log;
    private readonly MessageSender _sender;
    private readonly Snapshotter _snapshots;
    private readonly PoisonEntry _poison;
    private readonly StateRepair _repair;
    private readonly DamageRepair _damage;
    private readonly CommittedLogGuard _logGuard;
    private readonly StateComparison _comparison;
    private readonly GroupMembers _members;
    private readonly LeadershipDeferral _deferral;
    private readonly OutageWatch _outage;
    private readonly Leadership _leadership;
    private readonly WriteIntake _intake;
    private readonly WriteProposer _writes;
    private readonly AppendedWrites _appended;
    private readonly GroupSpace _space;
    private readonly GroupReads _reads;
    private readonly WriteResolver _resolver;
    private readonly GroupAnnouncer _announcer;
    private readonly GroupQuiescence _quiescence;
    private readonly CampaignPermit? _permit;
    private readonly TurnPlanner _planner;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _stopping;
    private TurnDeadline _deadline = new() { QueuedFor = Instant.Never };

    internal GroupActor(
        GroupServices services,
        SeededRandom random,
        GroupSettings settings,
        RaftOptions options,
        RestoredState restored,
        IStateMachine machine,
        ApplyCrashMarker crashMarker,
        DivergenceMarker divergenceMarker,
        ExecutionCrashMarker executionMarker
    )
        : base(services.Scheduler, services.Failure)
    {
        (_services, _settings, ElectionTimeout) = (services, settings, options.ElectionTimeout);
        Meters = new GroupMeters(services.Meters, Id, services.Clock.Time);
        _core = new RaftCore(options, restored, services.Clock.Now) { AlignsHeartbeats = true };
        _core.HostRank = Id == GroupRegistry.First && settings.Successors is { } ranks ? ranks.RankOf : null;
        _core.HostIsSending = node => services.Peers.IsSending(Id, node);
        if (RecoveryGap.KeptByRecovery(restored, _core.Id) is { } kept)
        {
            _core.AwaitGap(kept, services.Clock.Now);
        }

        _view = new PublishedView(_core);
        _inbox = new GroupInbox(this, _view);
        var tail = new EntryTail(_core.Log.Last.Index, services.Memory)
        {
            TrimsWholeBuffers = GroupNames.IsAssigned(Id),
        };
        var reader = new LogReader(services, Id, _inbox);
        Results = settings.CompareResults ? ResultChecksums.For(machine) : null;
        var applier = new Applier(
            new MachineContext(options.Cluster, options.Node, Id),
            machine,
            this,
            services.Deadlines
        )
        {
            ReplayedThrough = _core.CommitIndex,
            ReadsMax = settings.ReadsQueuedMax,
            RestoreSlots = services.LimitsOf(Id)?.Restores,
            Results = Results,
            CrashMarker = crashMarker,
            Divergence = divergenceMarker,
            KeepsInitial = restored.Snapshot is null && restored.HardState.Log != LogKind.HeadersOnly,
        };
        _apply = new ApplyPipeline(services, settings, _core, tail, reader, applier, Meters, _view);
        _log = new LocalLog(
            services,
            settings,
            _core,
            tail,
            reader,
            _apply,
            _inbox,
            isLossNoted: restored.Lost is not null
        );
        _sender = new MessageSender(services, Id, _core, tail, reader);
        var window = new BatchWindow(_core);
        var origin = WriteOrigin.Of(options.Cluster, Id);
        _intake = new WriteIntake(services, settings, _view, window, Meters, _inbox, machine as ICommandGate, origin);
        _snapshots = new Snapshotter(services, settings, _core, _apply, applier, _log, Meters, _inbox, this);
        _poison = new PoisonEntry(
            services,
            Id,
            _core,
            _apply,
            applier,
            reader,
            _snapshots,
            _view,
            _inbox,
            this,
            crashMarker
        );
        _repair = new StateRepair(
            services,
            Id,
            _core,
            _apply,
            applier,
            _snapshots,
            _poison,
            _intake,
            _view,
            _inbox,
            this,
            divergenceMarker
        );
        _damage = _repair.Damage;
        _logGuard = new CommittedLogGuard(services, Id, _core, _view, divergenceMarker.ForLog());
        _comparison = new StateComparison(services, settings, _core, _apply, applier, _repair, _intake, _view, _inbox)
        {
            LogGuard = _logGuard,
        };
        _logGuard.Load();
        _members = new GroupMembers(services, Id, _core, _apply, _view, _inbox, ElectionTimeout, origin);
        _deferral = new LeadershipDeferral(services, settings, _core, _apply, _poison, _log, ElectionTimeout);
        Fitness = _deferral.Fitness;
        _outage = new OutageWatch(settings, _core, now => Compose(_core.Status(now), now));
        _leadership = new Leadership(services, Id, _core, _deferral, Meters, _inbox, ElectionTimeout);
        var path = new WritePath(
            services,
            settings,
            _core,
            random,
            _inbox,
            _log,
            _apply,
            applier,
            _snapshots,
            _poison,
            _members,
            _deferral,
            _intake,
            window,
            Meters,
            _view
        );
        Action<PendingWrite>? forward = services.Forward is { } send ? write => send(this, write) : null;
        _writes = new WriteProposer(path, executionMarker, _outage, forward);
        (_appended, _space) = (path.Appended, path.Validator.Space);
        Contracts = path.Validator.Contracts;
        _reads = new GroupReads(
            services,
            settings,
            _core,
            _apply,
            applier,
            _log,
            _members,
            _outage,
            _poison.Skipped,
            _view,
            Meters,
            _inbox
        );
        _resolver = new WriteResolver(path, _reads, _view);
        _announcer = new GroupAnnouncer(services, Id, _core, _apply, _reads, _view, _inbox);
        _quiescence = new GroupQuiescence(services, settings, _core, _inbox, ElectionTimeout);
        _permit = settings.IsEssential
            ? null
            : new CampaignPermit(services.Pacer, _core, _inbox, () => IsLeaderAwaited, ElectionTimeout);
        _planner = new TurnPlanner(path, _reads, _leadership, options.Heartbeat);
    }

    internal GroupId Id => _settings.Group;

    /// <summary>The group's election timeout (T).</summary>
    internal TimeSpan ElectionTimeout { get; }

    internal GroupMeters Meters { get; }

    /// <summary>Whether the group has stopped on this node.</summary>
    internal bool IsStopped => _inbox.WhyClosed is not null;

    /// <inheritdoc cref="GroupSettings.IsEssential"/>
    internal bool IsEssential => _settings.IsEssential;

    private bool IsLeaderAwaited => _writes.Held > 0 || _reads.Confirming > 0;

    Instant IDeadline.QueuedFor
    {
        get => _deadline.QueuedFor;
        set => _deadline.QueuedFor = value;
    }

    /// <summary>
    /// Starts the group. The state machine opens the on-disk state or restores the snapshot, if any, and the first turn
    /// is scheduled.
    /// </summary>
    /// <param name="restore">The newest snapshot.</param>
    /// <param name="lost">
    /// Entries that this group has lost and that the log doesn't record as lost yet. The loss is written first;
    /// otherwise the group would look intact after a restart.
    /// </param>
    internal void Start(RestoreRequest? restore, LostEntries? lost = null)
    {
        if (lost is not null)
        {
            _log.WriteRow(lost);
        }

        _apply.Start(restore);
        Schedule();
    }

    Instant IDeadline.PostponedTo => _deadline.Current;

    void IDeadline.OnDeadline() => Schedule();

    private protected override void RunTurn()
    {
        GroupInputs inputs = _inbox.Take();
        Instant now = _services.Clock.Now;
        if (!IsStopped && !(_planner.IsRoutine(inputs, now) && TryRunRoutine(inputs, now)))
        {
            RunFull(inputs, now);
        }

        if (!IsStopped)
        {
            _inbox.Defer(_planner.FindIdleInputs());
            SetDeadline(now);
            if (_writes.WantsTurn)
            {
                Schedule();
            }
        }

        inputs.Clear();
    }

    // Returns false, with the inputs consumed, if a full turn has to follow at once.
    private bool TryRunRoutine(GroupInputs inputs, Instant now)
    {
        _writes.Enqueue(inputs.Writes);
        ReportToCore(now);
        _core.Tick(now);
        Step(inputs, now);
        RunRequests(inputs, now);
        StoreOwnEntries(now);
        if (_planner.MeasuresSpace)
        {
            _space.Update(now);
        }

        ServeCallers(inputs, now);
        DispatchReady(now);
        if (!_planner.TryEndRoutine(now))
        {
            inputs.Clear();
            return false;
        }

        // Only a full turn revokes a leadership token that has expired.
        Invariant.Check(_core.Role != Role.Leader || now < _leadership.NextDeadline, now, _core.Term);
        _apply.Submit(_poison.LastAppliable, isAwaited: _reads.Waiting > 0, now);
        _log.Trim();
        Fitness.PublishLogWrite();
        _view.Advance(_apply.Applied, now);
        return true;
    }

    private void RunFull(GroupInputs inputs, Instant now)
    {
        _writes.Enqueue(inputs.Writes);
        _quiescence.VouchForPeers(now);
        ReportToCore(now);
        _core.SetHalted(Fitness.DeclinesLeadership, now);
        _settings.Elections?.Consider(Id, _inbox, _core, now);
        _core.Tick(now);
        _leadership.FenceFailedTransfer(now);
        _log.FollowCore();
        Step(inputs, now);
        RunRequests(inputs, now);
        if (IsStopped)
        {
            return;
        }

        StoreOwnEntries(now);
        _space.Update(now);
        ServeCallers(inputs, now);
        _permit?.Resume(now);
        if (_outage.Consider(IsLeaderAwaited, now) is { } outage)
        {
            _writes.RefuseHeld(_ => new RejectedException(RejectReason.NoQuorum, outage));
            _reads.EndConfirming(new ReadFailedException(RejectReason.NoQuorum, outage));
        }

        Conclude(now);
        if (_core.IsHalted != Fitness.DeclinesLeadership)
        {
            _inbox.ScheduleFull();
        }
    }

    private void ReportToCore(Instant now)
    {
        _core.LimitLease(_services.Clock.CountsSuspend ? _services.Peers.ShortestTimeout : TimeSpan.Zero);
        _core.ReportApplied(_view.Applied, now);
    }

    private void Step(GroupInputs inputs, Instant now)
    {
        foreach (ReceivedMessage message in inputs.Messages)
        {
            _logGuard.Step(_log, message, now);
        }

        HandleDiskResults(inputs, now);
        HandleApplied(inputs.Applied, now);
    }

    // Requests follow the applied entries. The entries determine the outcomes of writes that a snapshot install (one
    // kind of request) would otherwise fail with an unknown outcome.
    private void RunRequests(GroupInputs inputs, Instant now)
    {
        while (inputs.RequestsBegun < inputs.Requests.Count && !IsStopped)
        {
            inputs.Requests[inputs.RequestsBegun++].Do(now);
        }
    }

    // The core creates an entry if this node has just become leader, a leadership transfer has failed, or a member is
    // promoted. That entry must be stored before any command.
    private void StoreOwnEntries(Instant now)
    {
        if (_log.LacksOwnEntries)
        {
            DispatchReady(now);
        }
    }

    private void ServeCallers(GroupInputs inputs, Instant now)
    {
        _writes.Propose(now);
        _reads.Begin(inputs.Reads, now);
        _writes.Expire(now);
        _reads.Expire(now);
    }

    private void HandleDiskResults(GroupInputs inputs, Instant now)
    {
        if (_log.HandleResults(inputs.Written, now) is { } failure)
        {
            FailLog(failure, now);
        }

        foreach (EntryLoad load in inputs.Loaded)
        {
            if (load.Order is { } order)
            {
                _sender.SendLoaded(load, order, now);
                _log.Reader.Return(load);
            }
            else
            {
                _apply.SubmitLoaded(load);
            }
        }
    }

    private void HandleApplied(List<ApplyWork> works, Instant now)
    {
        if (works.Count == 0)
        {
            return;
        }

        LogIndex durable = _apply.Durable;
        foreach (ApplyWork work in works)
        {
            _log.Measure(work.Last, _apply.OnApplied(work));
            _view.Applied = _apply.Applied;
            _appended.Decide(work);
            if (work.HasCommands)
            {
                _comparison.OnStateChanged();
            }

            _apply.Return(work);
        }

        _reads.Release();
        if (_apply.Durable > durable)
        {
            _log.Compact(now);
        }

        _snapshots.Consider();
    }

    private void Conclude(Instant now)
    {
        _announcer.Announce();
        _deferral.Consider(now);
        DispatchReady(now);
        _log.ForgetLoss();
        _members.EndChanges(_apply.Committed);
        _repair.Consider(now);
        _poison.Consider(now);
        if (_apply.CheckOpened())
        {
            _log.Compact(now);
            _snapshots.BeginIfAwaited();
        }

        _apply.Submit(_poison.LastAppliable, isAwaited: _reads.Waiting > 0, now);
        _snapshots.BeginIfDue(now);
        _comparison.Consider(now);
        _quiescence.FollowCore(now);
        _permit?.FollowCore(now);
        _leadership.Consider(now);
        _log.Trim();
        Publish(now);
        Contracts.RecordIfUrgent(HasReplayed);
        _planner.EndFull(FindMaintenanceDeadline(now), now);
    }

    // Drains the core's output until none is left.
    private void DispatchReady(Instant now)
    {
        while (true)
        {
            _log.LimitStoring(now);
            Ready ready = _core.TakeReady(now);
            _view.Lease.Publish(_core);
            if (ready.IsEmpty)
            {
                break;
            }

            if (_core.Role != Role.Leader || _core.MayBeDeposedByTransfer)
            {
                // Revoke the leadership token before sending messages that could let another node win an election.
                _leadership.End();
            }

            _log.Encode(ready.OwnEntries);
            foreach (ref readonly Message message in ready.Messages)
            {
                _sender.Send(message, now);
            }

            if (ready.Persist is { } order)
            {
                _log.Persist(order, ready);
            }

            foreach (ref readonly ReadResult read in ready.Reads)
            {
                _reads.OnResult(read, now);
            }

            DispatchSnapshots(ready);
            if (ready.IsLeadershipChanged)
            {
                FollowLeadership(ready, now);
            }

            if (ready.Transfer is { } transfer)
            {
                _leadership.EndTransfer(transfer, now);
            }

            _writes.Commit(ready.Commit, now);
            _apply.Commit(ready.Commit);
        }
    }

    private void DispatchSnapshots(Ready ready)
    {
        if (ready.SnapshotToAbandon is { } abandoned)
        {
            _services.Peers.AbandonSnapshot(Id, abandoned);
        }

        if (ready.SnapshotToReceive is { } wanted)
        {
            _services.Peers.FetchSnapshot(this, wanted, ready.SnapshotFrom!.Value);
        }

        if (ready.Persist is { Install: { } installed } && installed.Last.Index > _apply.Submitted)
        {
            _log.FollowCore();
            _snapshots.Install(installed);
        }
    }

    private void FollowLeadership(Ready ready, Instant now)
    {
        if (ready.Role != Role.Follower)
        {
            // Reconnect now. Followers don't send to each other, so the link to a restarted peer may still be in a
            // backoff of several seconds, and this node needs that peer as soon as the old leader is gone.
            foreach (Member member in _core.Membership.Members)
            {
                _services.Peers.ReconnectNow(member.Id);
            }
        }

        if (ready.Role == Role.Leader)
        {
            _apply.Sessions.BeginLeading(now);
            _comparison.BeginLeading(now);
            _appended.SetAside();
            _leadership.Begin(now);
            return;
        }

        _leadership.End();
        if (Planted.DeposedLeaderRejects)
        {
            Func<PendingWrite, Exception> rejected = static _ => new RejectedException(RejectReason.NotLeader, "");
            _writes.EndAll(rejected, rejected);
        }

        _members.EndLeading(ready.Commit);
    }

    // The earliest deadline of the components that only full turns run.
    private Instant FindMaintenanceDeadline(Instant now) =>
        Earliest([
            _log.NextDeadline(now),
            _space.NextDeadline(now),
            _comparison.NextDeadline,
            _snapshots.NextDeadline(now),
            _leadership.NextDeadline,
            _deferral.NextDeadline,
            Fitness.NextDeadline,
            _outage.NextDeadline,
            _poison.NextDeadline,
            _damage.NextDeadline,
            _settings.Elections?.NextDeadline(Id) ?? Instant.Never,
        ]);

    private void SetDeadline(Instant now)
    {
        Instant deadline = Earliest([
            _core.NextDeadline,
            _writes.NextDeadline,
            _reads.NextDeadline,
            _apply.NextDeadline,
            _planner.NextDeadline,
        ]);

        // A postponed deadline that is still queued needs no call to the queue, whose lock all groups share.
        bool isQueued = deadline >= _deadline.Current && _deadline.QueuedFor <= deadline;
        _deadline.Current = deadline;
        if (deadline != Instant.Never && !isQueued)
        {
            _services.Deadlines.Set(this, Instant.Later(deadline, now));
        }
    }

    private static Instant Earliest(ReadOnlySpan<Instant> times)
    {
        Instant earliest = Instant.Never;
        foreach (Instant time in times)
        {
            earliest = Instant.Earlier(earliest, time);
        }

        return earliest;
    }

    private void Publish(Instant now)
    {
        _members.FollowCore();
        _settings.Successors?.Update(Id, _core);
        _settings.Elections?.Publish(Id, _core);
        Fitness.Evaluate(now);
        _quiescence.FollowFitness(Fitness.Impairment);
        bool isRestoring = _apply.IsRestoring || _core.IsReceivingSnapshot;
        _view.Advance(_apply.Applied, now);
        if (_view.Update(_apply.Applied, _members.RemovedAt, isRestoring) is { } before)
        {
            _leadership.Follow(before, _view.Now);
            if (_view.HasEpochRisen())
            {
                _services.EpochRisen?.Invoke();
            }
        }
    }

    // A halted node keeps voting and storing the log for the benefit of the others, but cannot apply commands and
    // therefore tries to transfer leadership.
    public void Halt(ApplyHaltedException reason, Instant now, bool isHolding = false)
    {
        _apply.Halt(reason, isHolding);
        _snapshots.End(EntryId.Zero, reason);
        _view.SetHalted(reason);
        _reads.EndWaiting(new ReadFailedException(RejectReason.ApplyHalted, reason.Message));
        _writes.EndAll(
            appended: write => new UnknownOutcomeException(
                $"{reason.Message} Check on another node whether entry {write.Entry} was committed.",
                write.Id
            ),
            other: _ => new RejectedException(RejectReason.ApplyHalted, reason.Message)
        );
        _deferral.CheckNow(now);
        _services.Failure.ReportHalted(reason);
    }

    public void FailLog(StorageFailedException failure, Instant now)
    {
        if (_log.Fail(failure, now))
        {
            _writes.EndAll(
                appended: write => new UnknownOutcomeException(
                    $"The log of this node failed before the command was known to be committed. {failure.Message}",
                    write.Id
                ),
                other: _ => new RejectedException(
                    RejectReason.Stopping,
                    $"The log of this node has failed. {failure.Message}"
                )
            );
            _services.Failure.ReportStorage(failure);
        }
    }

    public void FetchState(IReadOnlyList<NodeId> holders, LogIndex beyond) =>
        _services.Peers.FetchState(this, holders, beyond);

    /// <summary>
    /// Stops the group on this node. Waiting callers fail, and no more messages are sent. Repeated calls return the
    /// same task.
    /// </summary>
    internal Task StopAsync() => _stopping ??= StopOnceAsync();

    private async Task StopOnceAsync()
    {
        Abandon("This node is stopping.");
        await _ended.Task;
        await _snapshots.EndAsync();
        await _apply.EndAsync();
    }

    internal GroupServices Services => _services;

    /// <summary>Stops the group on this node in the next turn, without waiting.</summary>
    internal void Abandon(string reason) => _inbox.Post(_ => End(reason));

    // Fail all waiters: this actor never runs again, so not even their deadlines would fire.
    private protected override void OnFailed(Exception bug) => End($"This node has failed: {bug.Message}");

    private void End(string reason)
    {
        GroupInputs pending = _inbox.Close(reason);
        _writes.Enqueue(pending.Writes);
        _announcer.Stop(reason);
        _quiescence.Stop();
        _permit?.Release();
        _apply.Stop(disposeAfter: _writes.Pipeline?.StopAsync());
        _log.Close();
        _space.Close();
        _writes.EndAll(
            appended: write => new UnknownOutcomeException(reason, write.Id),
            other: _ => new RejectedException(RejectReason.Stopping, reason)
        );
        var readError = new ReadFailedException(RejectReason.Stopping, reason);
        pending.Reads.ForEach(read => read.TryFail(readError));
        _reads.EndConfirming(readError);
        _reads.EndWaiting(readError);
        _members.AbandonChanges(_ => reason);
        _snapshots.RefuseAll(new RejectedException(RejectReason.Stopping, reason));
        _comparison.Stop();
        _leadership.Stop(reason);
        _ended.TrySetResult();
    }
}
