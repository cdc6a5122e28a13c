using Graft.Consensus;

namespace Graft;

/// <content>Groups as they come: from the log, by a message, or created by another group's log.</content>
internal sealed partial class NodeRuntime
{
    private readonly GroupCatalog _catalog;

    /// <summary>Bytes of entries that the groups have in memory now.</summary>
    internal long EntryMemoryBytes => _services?.Memory.Bytes ?? 0;

    // Each lets go of what it can, at the end of its turn.
    private void AskAllGroups() => Array.ForEach(AllGroups(), static group => group.Ask());

    /// <summary>
    /// Groups that the cluster had created when this node came, and that have heard of no leader here.
    /// </summary>
    internal GroupActor[] FindUnjoined()
    {
        lock (_gate)
        {
            return [.. _groups.Values.Where(
                group => _catalog.IsOlder(group.Id) && group.View.Membership.Members.IsEmpty && !group.IsOver)];
        }
    }

    /// <summary>
    /// The group that a message is for. One that this node has never heard of begins empty, and learns the rest from
    /// its leader.
    /// </summary>
    /// <returns>Null if this program has no such group.</returns>
    internal GroupActor? FindOrCreate(GroupId id)
    {
        if (Find(id) is { } there || _services is null || IsDeleted(id))
        {
            return Find(id);
        }

        // The application makes its state machine, one at a time, and as slowly as it likes: what the node has already
        // goes on beside it.
        lock (_making)
        {
            if (Find(id) is { } made || IsDeleted(id) || _setup!(id) is not { } known)
            {
                return Find(id);
            }

            return Add(
                id, known, _catalog.MayHaveLost(id) ? new RestoredState { Lost = Unknown } : RestoredState.Blank);
        }
    }

    /// <summary>The group that a message of another node is for.</summary>
    /// <returns>
    /// Null if this program has no such group; and if nothing is known of it here while the first group's log may yet
    /// say that it was deleted. This node may have been a member then, and would vote as if it had never acknowledged
    /// anything.
    /// </returns>
    internal GroupActor? FindForPeer(GroupId id) =>
        Find(id) is { View.Membership.Members.IsEmpty: false } known ? known
        : id != GroupBook.First && Find(GroupBook.First) is { HasReplayed: false } ? null
        : FindOrCreate(id);

    // Each time that the log or a snapshot says so, and so at each start too: a node that was away when the others
    // began has to begin some day.
    private void OnGroupCreated(GroupId id, Membership members, LogIndex at, bool isLeading)
    {
        _catalog.NoteCreated(id, members, at);
        if (members.Members.IsEmpty)
        {
            Scheduler.Post(new Ending(() => Delete(id)));
            return;
        }

        Member? own = members.Find(Identity.Node);
        if (own is null)
        {
            _catalog.NoteOlder(id);
        }

        // Of others that it began with, its leader speaks to them.
        if (own is null or { IsVoter: true, IsWitness: false })
        {
            // In a turn of its own: the application makes a state machine.
            Scheduler.Post(new Ending(() => FoundCreated(id, own is null ? null : members, isLeading)));
        }
    }

    // Null, if this node has come later: it has to join.
    private void FoundCreated(GroupId id, Membership? members, bool isLeading)
    {
        try
        {
            if (FindOrCreate(id) is { } group)
            {
                if (members is not null)
                {
                    group.Found(members, isLeading);
                }
            }
            else if (!IsDeleted(id))
            {
                Events?.Noted(
                    id,
                    "The cluster has this group, and this program has no state machine for it: it counts as a "
                    + "member that is away.");
            }
        }
        catch (Exception bug) when (((INodeFailure)this).Report(this, bug))
        {
            // The factory is the application's, and this thread nobody's.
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
        RestoreRequest? restore = state.Snapshot is { } snapshot && setup.Machine is not IDiskStateMachine
            ? new RestoreRequest(
                snapshot.Last, new SnapshotContentReader(Snapshots.Open(id, snapshot.Last)),
                state.HardState.Log == LogKind.HeadersOnly)
            : null;
        // What was founded just now, or is heard of for the first time, has ended nobody.
        LogIndex? crashedAt = _log.Recovery.WasClean || _founded.ContainsKey(id)
            ? null
            : state.Log is [.., var run] ? run.Last : state.Snapshot?.Last.Index;
        var note = new ApplyingNote(_seams.Disk, id, ApplyingNote.ProgramOf(setup.Machine), crashedAt, Clock.WallTicks);
        var group = new GroupActor(
            _services!, _random.Fork(), setup.Settings with { Group = id }, options, state, setup.Machine, note,
            new WrongStateNote(_seams.Disk, id));
        lock (_gate)
        {
            // Whoever finds it finds it begun.
            _groups.Add(id, group);
            group.Start(restore, ReferenceEquals(state.Lost, Unknown) ? Unknown : null);
        }

        if (_failed.Task.IsCompleted)
        {
            // Those that there were have been told.
            group.Abandon("This node has stopped.");
        }

        return group;
    }
}
