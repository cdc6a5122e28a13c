using Graft.Consensus;

namespace Graft;

/// <summary>
/// Tracks the cluster's groups as known to this node: created, deleted, and possibly lost from a corrupt log.
/// Thread-safe.
/// </summary>
/// <param name="mayLack">Whether the log is corrupt, so that entire groups may be missing from it.</param>
/// <param name="logged">The groups that the log contains at startup.</param>
internal sealed class GroupCatalog(bool mayLack, IEnumerable<GroupId> logged)
{
    private readonly Lock _gate = new();

    // Each existing group's initial members, and the index of the entry that created the group (zero if unknown).
    private readonly SortedDictionary<GroupId, (Membership Members, LogIndex At)> _created = [];

    // Groups that were created without this node.
    private readonly SortedSet<GroupId> _older = [];

    // Kept because a member that hasn't applied the deletion yet keeps sending messages for the group.
    private readonly SortedSet<GroupId> _deleted = [];

    // Groups whose deletion this node has applied, even if it hasn't stopped them yet.
    private readonly SortedSet<GroupId> _deletionLogged = [];

    // Groups that were started on this node before Settle, and so were presumed to be missing from the corrupt log.
    private readonly SortedSet<GroupId> _doubted = [];

    // Groups that the corrupt log may have contained.
    private readonly SortedSet<GroupId> _lost = [];

    // Groups that may have data on this node. A range of tombstones is too large to enumerate, so these are checked.
    private readonly SortedSet<GroupId> _stored = [.. logged];
    private readonly SortedSet<GroupId> _erasing = [];
    private bool _mayLack = mayLack;
    private volatile GroupNameTable _names = GroupNameTable.Empty;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal GroupNameTable Names => _names;

    /// <summary>Completes at the next <see cref="Signal"/>.</summary>
    internal Task Changed => Volatile.Read(ref _changed).Task;

    internal void Signal() =>
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>Records the named groups, unless a later revision is known.</summary>
    internal void RecordNames(GroupNameTable names)
    {
        lock (_gate)
        {
            if (names.Revision > _names.Revision)
            {
                foreach (NamedGroup deleted in _names.Live.Where(group => names.IsDeleted(group.Id)))
                {
                    _created.Remove(deleted.Id);
                    _older.Remove(deleted.Id);
                }

                _names = names;
            }
        }
    }

    internal void RecordStored(params GroupId[] ids)
    {
        lock (_gate)
        {
            _stored.UnionWith(ids);
        }
    }

    /// <summary>Returns the deleted named groups that may still have data on this node.</summary>
    internal GroupId[] ListUnerased()
    {
        lock (_gate)
        {
            return _names.Revision == 0 ? [] : [.. _stored.Where(_names.IsDeleted)];
        }
    }

    internal bool IsErased(GroupId id)
    {
        lock (_gate)
        {
            return _names.IsDeleted(id) && !_stored.Contains(id);
        }
    }

    /// <summary>
    /// Records a group's initial members from the default group's log. An empty membership means that the group was
    /// deleted.
    /// </summary>
    internal void RecordCreated(GroupId id, Membership members, LogIndex at)
    {
        lock (_gate)
        {
            if (members.Members.IsEmpty)
            {
                _created.Remove(id);
                _deletionLogged.Add(id);
            }
            else
            {
                // A repeated creation keeps the index of the first.
                bool isKnown = _created.TryGetValue(id, out (Membership, LogIndex At) known);
                _created[id] = (members, isKnown ? LogIndex.Min(known.At, at) : at);
            }
        }
    }

    /// <summary>Records that a group was created without this node, so this node must join the group.</summary>
    internal void RecordOlder(GroupId id)
    {
        lock (_gate)
        {
            _older.Add(id);
        }
    }

    internal bool IsOlder(GroupId id)
    {
        lock (_gate)
        {
            return _older.Contains(id);
        }
    }

    /// <summary>Records a deletion. If the result is true, erase the data and call <see cref="EndErasing"/>.</summary>
    internal bool BeginErasing(GroupId id)
    {
        lock (_gate)
        {
            _older.Remove(id);
            return (_names.IsDeleted(id) ? _stored.Contains(id) : _deleted.Add(id)) && _erasing.Add(id);
        }
    }

    internal void EndErasing(GroupId id, bool isErased)
    {
        lock (_gate)
        {
            _erasing.Remove(id);
            if (isErased)
            {
                _stored.Remove(id);
            }
        }
    }

    internal bool IsDeleted(GroupId id)
    {
        lock (_gate)
        {
            return _deleted.Contains(id) || _names.IsDeleted(id);
        }
    }

    internal bool IsDeletionLogged(GroupId id)
    {
        lock (_gate)
        {
            return _deletionLogged.Contains(id) || _names.IsDeleted(id);
        }
    }

    /// <summary>Returns the groups created up to the given entry of the default group's log.</summary>
    internal GroupId[] ListCreated(LogIndex through)
    {
        lock (_gate)
        {
            return [.. _created.Where(row => row.Value.At <= through).Select(static row => row.Key)];
        }
    }

    /// <summary>
    /// Returns whether the corrupt log may have contained a group that is now starting on this node. Until the lost
    /// groups are determined (<see cref="Settle"/>), every group is presumed lost.
    /// </summary>
    internal bool MayHaveLost(GroupId id)
    {
        lock (_gate)
        {
            if (_mayLack)
            {
                _doubted.Add(id);
            }

            return _mayLack || _lost.Contains(id);
        }
    }

    /// <summary>Returns a group's initial members, or null if the group is unknown or was deleted.</summary>
    internal Membership? MembersOf(GroupId id)
    {
        lock (_gate)
        {
            return _created.TryGetValue(id, out (Membership Members, LogIndex) row) ? row.Members : null;
        }
    }

    /// <summary>Records which groups the log may have contained.</summary>
    /// <returns>The groups that were wrongly presumed lost, with their initial members if known.</returns>
    internal List<(GroupId Id, Membership? Members)> Settle(IReadOnlyCollection<GroupId> lost)
    {
        lock (_gate)
        {
            _mayLack = false;
            _lost.UnionWith(lost);
            IEnumerable<GroupId> notLost = _doubted.Where(id => id != GroupRegistry.First && !_lost.Contains(id));
            return [.. notLost.Select(id => (id, MembersOf(id)))];
        }
    }
}
