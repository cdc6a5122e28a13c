using Graft.Consensus;

namespace Graft;

/// <summary>
/// <content>Starts groups: from the log, on an incoming message, or when another group's log creates them.</content>
/// </summary>
internal sealed partial class NodeRuntime
{
    private readonly GroupCatalog _catalog;

    /// <summary>The total size of the entries that the groups currently hold in memory.</summary>
    internal long EntryMemoryBytes => _services?.Memory.Bytes ?? 0;

    // Schedules every group, so that each releases what memory it can at the end of its turn.
    private void ScheduleAllGroups() => Array.ForEach(AllGroups(), static group => group.Schedule());

    /// <summary>
    /// Returns the groups that were created before this node joined, and that have not heard from a leader here.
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

    /// <summary>
    /// Returns a group, creating it if necessary. A group that this node doesn't know yet starts empty and catches up
    /// from its leader.
    /// </summary>
    /// <returns>Null if this application has no such group.</returns>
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
            if (Find(id) is { } made || IsDeleted(id) || _setup!(id) is not { } known)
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

    /// <summary>Returns the group that a peer's message is addressed to.</summary>
    /// <returns>
    /// Null if this application has no such group. Also null if the group is unknown here while replaying the default
    /// group's log may still show that it was deleted: this node may have been a member, and would vote as if it had
    /// never acknowledged anything.
    /// </returns>
    internal GroupActor? FindForPeer(GroupId id) =>
        Find(id) is { View.Membership.Members.IsEmpty: false } known ? known
        : id != GroupRegistry.First && Find(GroupRegistry.First) is { HasReplayed: false } ? null
        : FindOrCreate(id);

    // Called whenever the log or a snapshot records a group, and so at every start, because a node that was offline
    // when the group began must still start it.
    private void OnGroupCreated(GroupId id, Membership members, LogIndex at, bool isLeading)
    {
        _catalog.RecordCreated(id, members, at);
        if (members.Members.IsEmpty)
        {
            Scheduler.Post(new Ending(() => Delete(id)));
            return;
        }

        Member? own = members.Find(Identity.Node);
        if (own is null)
        {
            _catalog.RecordOlder(id);
        }

        // Only a full voter bootstraps the group. Other initial members are contacted by its leader.
        if (own is null or { IsVoter: true, IsWitness: false })
        {
            // Use a separate turn, because the application creates a state machine.
            Scheduler.Post(new Ending(() => BootstrapCreated(id, own is null ? null : members, isLeading)));
        }
    }

    // The members are null if this node came later and must join the group.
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
            else if (!IsDeleted(id))
            {
                Events?.Noted(
                    id,
                    "The cluster has this group, and this program has no state machine for it: it counts as a "
                        + "member that is away."
                );
            }
        }
        catch (Exception bug) when (((INodeFailure)this).Report(this, bug))
        {
            // The factory is application code, and nothing else on this thread would catch its exception.
        }
    }

    private GroupActor Add(GroupId id, GroupSetup setup, RestoredState state)
    {
        var options = new RaftOptions
        {
            Cluster = Identity.Cluster,
            Node = Identity.Node,
            Incarnation = _log.Incarnation,
            Seed = _random.NextUInt64(),
            ElectionTimeout = setup.ElectionTimeout,
            EntryBytesMax = EntryBytesMax,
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
        var note = new ApplyCrashMarker(
            _seams.Disk,
            id,
            ApplyCrashMarker.ProgramOf(setup.Machine),
            crashedAt,
            Clock.WallTicks
        );
        var group = new GroupActor(
            _services!,
            _random.Fork(),
            setup.Settings with
            {
                Group = id,
            },
            options,
            state,
            setup.Machine,
            note,
            new DivergenceMarker(_seams.Disk, id)
        );
        lock (_gate)
        {
            // Start the group under the lock, so that no one can find it unstarted.
            _groups.Add(id, group);
            group.Start(restore, ReferenceEquals(state.Lost, Unknown) ? Unknown : null);
        }

        if (_failed.Task.IsCompleted)
        {
            // The node has already stopped the groups that existed when it failed.
            group.Abandon("This node has stopped.");
        }

        return group;
    }
}
