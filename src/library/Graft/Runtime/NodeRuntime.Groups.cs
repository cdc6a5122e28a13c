using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// <content>Starts groups: from the log, on an incoming message, or when another group's log creates them.</content>
/// </summary>
internal sealed partial class NodeRuntime
{
    private readonly GroupCatalog _catalog;

    /// <summary>The named groups, as far as this node has applied the default group's log.</summary>
    internal GroupNameTable Registry => _catalog.Names;

    /// <summary>Completes when the <see cref="Registry"/> changes, or a group starts or has been erased.</summary>
    internal Task GroupsChanged => _catalog.Changed;

    /// <summary>The total size of the entries that the groups currently hold in memory.</summary>
    internal long EntryMemoryBytes => _services?.Memory.Bytes ?? 0;

    // Schedules every group's actor, so that each releases as much memory as possible at the end of its next run.
    private void ScheduleAllGroups() => Array.ForEach(AllGroups(), static group => group.ScheduleFull());

    // A group that is halted or still replaying its log may know only an outdated contract.
    private byte[]? FindContract(NodeId member, CommandContract own) =>
        AllGroups()
            .Where(static group => group.HasReplayed && group.View.Halted is null)
            .Select(group => group.Contracts.FindRecorded(member, own))
            .FirstOrDefault(static recorded => recorded is not null);

    /// <summary>
    /// Returns the groups that were created before this node joined the cluster, and whose leader has not contacted
    /// this node yet.
    /// </summary>
    internal GroupActor[] FindUnjoined()
    {
        lock (_gate)
        {
            return
            [
                .. _groups.Values.Where(group =>
                    _catalog.IsOlder(group.Id) && group.View.Membership.Members.IsEmpty && !group.IsStopped
                ),
            ];
        }
    }

    /// <summary>Makes <see cref="FindUnjoined"/> return a group that this node's state doesn't list.</summary>
    internal void RequestJoin(GroupId id) => _catalog.RecordOlder(id);

    /// <summary>
    /// Finds or creates a group. A group that this node doesn't know yet starts empty and catches up from the leader.
    /// </summary>
    /// <returns>
    /// Null if this application has no such group, the group was deleted, or the runtime has not started.
    /// </returns>
    internal GroupActor? FindOrCreate(GroupId id)
    {
        if (Find(id) is { } there || _services is null || IsDeleted(id))
        {
            return Find(id);
        }

        // The application creates state machines one at a time, and may be slow. A separate lock keeps the existing
        // groups running meanwhile.
        lock (_creationGate)
        {
            if (Find(id) is { } made || IsDeleted(id) || _setup?.Invoke(id) is not { } known)
            {
                return Find(id);
            }

            return Add(
                id,
                known,
                _catalog.MayHaveLost(id) ? new RestoredState { Lost = Unknown } : RestoredState.Blank
            );
        }
    }

    /// <summary>Finds a group, including one that this node is about to start in order to join it.</summary>
    internal GroupActor? FindHosted(GroupId id) => _catalog.IsOlder(id) ? FindOrCreate(id) : Find(id);

    /// <summary>Returns the group that a peer's message is addressed to.</summary>
    /// <returns>
    /// Null if this application has no such group, or the group was deleted. Also null for an unknown group while the
    /// default group's log is still being replayed. The replay may show that the group was deleted, and a former member
    /// that re-created the group would vote as if it had never acknowledged anything.
    /// </returns>
    internal GroupActor? FindForPeer(GroupId id) =>
        Find(id) is { View.Membership.Members.IsEmpty: false } known ? known
        : id != GroupRegistry.First && Find(GroupRegistry.First) is { HasReplayed: false } ? null
        : FindOrCreate(id);

    /// <summary>Whether this node leads the default group, and can't find another group since a recovery.</summary>
    internal bool IsMissingSinceRecovery(GroupActor group) =>
        group.View.Membership.Members.IsEmpty
        && PredatesRecovery(group.Id)
        && Find(GroupRegistry.First) is { View.Role: Role.Leader };

    // A recovery may have replaced the initial members, so a survivor that lacks the group must join it (G12).
    private bool PredatesRecovery(GroupId id) =>
        _catalog.MembersOf(id)?.Epoch.Number < Find(GroupRegistry.First)?.Epoch.Number;

    // Called whenever the log or a snapshot records a group, and so at every start, because a node that was offline
    // when the group was created must still start the group.
    private void OnGroupCreated(GroupId id, Membership members, LogIndex at, bool isLeading)
    {
        if (Registry.IsDeleted(id))
        {
            return;
        }

        _catalog.RecordCreated(id, members, at);
        if (members.Members.IsEmpty)
        {
            Scheduler.Post(new Ending(() => Delete(id)));
            return;
        }

        Member? own = PredatesRecovery(id) ? null : members.Find(Identity.Node);
        if (own is null)
        {
            _catalog.RecordOlder(id);
        }

        // Only a full voter bootstraps the group. The other initial members wait for the leader to contact them.
        if (own is null or { IsVoter: true, IsWitness: false })
        {
            // Use a separate work item, because this calls the application's state machine factory.
            Scheduler.Post(new Ending(() => BootstrapCreated(id, own is null ? null : members, isLeading)));
        }
    }

    // The members are null if this node is not an initial member and must join the group.
    private void BootstrapCreated(GroupId id, Membership? members, bool isLeading)
    {
        try
        {
            if (FindOrCreate(id) is { } group)
            {
                if (members is not null)
                {
                    group.Bootstrap(members, isLeading);
                }
            }
            else if (_setup is not null && !IsDeleted(id))
            {
                Events?.Noted(
                    id,
                    "This group exists in the cluster, but the application has no state machine for it. "
                        + "This node counts as an unavailable member of the group."
                );
            }
        }
        catch (Exception bug) when (((INodeFailure)this).Report(this, bug))
        {
            // The factory is application code, and nothing else on this thread would catch the exception.
        }
    }

    private GroupActor Add(GroupId id, GroupSetup setup, RestoredState state)
    {
        int supportedVersion = MachineVersion.Of(setup.Machine);
        var options = new RaftOptions
        {
            Cluster = Identity.Cluster,
            Node = Identity.Node,
            Incarnation = _log.Incarnation,
            Seed = _random.NextUInt64(),
            ElectionTimeout = setup.ElectionTimeout,
            CampaignTimeMax = TimeSpan.FromSeconds(WireFeatures.CampaignSecondsMax),
            RecordsHistory = !Planted.TermsNotRecorded,
            EntryBytesMax = EntryBytesMax,
            SoleVoterDelayMax = TimeSpan.FromSeconds(1),
            VotersMin = setup.Settings.Formation is { } formation ? () => formation.VotersMin : null,
            DeclinesPromotion = () => Callbacks.DeclinesPromotion?.Invoke(id) == true,
            RestAfter = setup.ElectionTimeout * 4,
        };
        RestoreRequest? restore =
            state.Snapshot is { } snapshot && setup.Machine is not IDiskStateMachine
                ? new RestoreRequest(
                    snapshot.Last,
                    new SnapshotContentReader(Snapshots.Open(id, snapshot.Last)),
                    state.HardState.Log == LogKind.HeadersOnly
                )
                : null;
        // A group that was just bootstrapped, or is new to this node, cannot have caused a crash.
        LogIndex? crashedAt =
            _log.Recovery.WasClean || _bootstrapped.ContainsKey(id) ? null
            : state.Log is [.., var run] ? run.Last
            : state.Snapshot?.Last.Index;
        ulong program = ApplyCrashMarker.ProgramOf(setup.Machine);
        long startedAt = Clock.WallTicks;
        var crashMarker = new ApplyCrashMarker(_seams.Disk, id, program, crashedAt, startedAt);
        var group = new GroupActor(
            _services!,
            _random.Fork(),
            setup.Settings with
            {
                Group = id,
                SupportedVersion = supportedVersion,
            },
            options,
            state,
            setup.Machine,
            crashMarker,
            new DivergenceMarker(_seams.Disk, id),
            new ExecutionCrashMarker(
                _seams.Disk,
                id,
                program,
                hasCrashed: crashedAt is not null,
                startedAt,
                Clock,
                alarm => Alarm(alarm)
            )
        );
        (setup.Machine as ILockingStateMachine)?.AttachLock(new WriteLockClient(group, group.WriteLock!, _services!));
        lock (_gate)
        {
            // Start the group under the lock, so that other threads never see an unstarted group.
            _groups.Add(id, group);
            group.Start(restore, ReferenceEquals(state.Lost, Unknown) ? Unknown : null);
        }

        _catalog.RecordStored(id);
        _catalog.Signal();
        if (_failed.Task.IsCompleted)
        {
            // The node has already stopped the groups that existed when it failed.
            group.Abandon("This node has stopped.");
        }

        return group;
    }
}
