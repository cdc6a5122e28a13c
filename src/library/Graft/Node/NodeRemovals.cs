using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Tracks the groups that have reported this node's removal. Each removal is stored on disk until the group adds the
/// node back.
/// </summary>
internal sealed class NodeRemovals(NodeRuntime runtime, IDisk disk)
{
    private readonly SortedDictionary<GroupId, RemovedCall> _removedFrom = [];
    private readonly Lock _gate = new();

    private NodeId Self => runtime.Identity.Node;

    /// <summary>
    /// Records a removal. Called by the actor of the group that reports it, possibly for several groups concurrently,
    /// so each group's view may lack that actor's latest changes.
    /// </summary>
    /// <returns>Whether the node is no longer a member of any group.</returns>
    internal bool Add(Removal removal)
    {
        lock (_gate)
        {
            bool isKnown =
                _removedFrom.TryGetValue(removal.Group, out RemovedCall known) && known.Index == removal.Index;
            _removedFrom[removal.Group] = new RemovedCall(removal.Index, ShallStop: false, removal.Successors);
            bool hasLeftAllGroups = Array.TrueForAll(runtime.AllGroups(), IsNonMemberOf);
            if (!isKnown)
            {
                Save();
            }

            return hasLeftAllGroups;
        }
    }

    // A group that the node never belonged to doesn't count. A group that added the node back has a later
    // configuration.
    private bool IsNonMemberOf(GroupActor group)
    {
        GroupView view = group.View;
        return !view.Membership.Contains(Self)
            || (_removedFrom.TryGetValue(group.Id, out RemovedCall removal) && view.MembershipIndex <= removal.Index);
    }

    /// <summary>Discards the removals from groups that have added the node back.</summary>
    /// <remarks>
    /// Otherwise a re-added node that later loses the end of its log would trust the removal marker file again until
    /// contacted by a leader.
    /// </remarks>
    internal void ForgetOutdated()
    {
        lock (_gate)
        {
            GroupId[] outdated =
            [
                .. _removedFrom
                    .Where(row =>
                        runtime.Find(row.Key)?.View is { Leader: not null } view
                        && view.Membership.Contains(Self)
                        && view.MembershipIndex > row.Value.Index
                        && view.IsMembershipCommitted
                    )
                    .Select(static row => row.Key),
            ];
            if (outdated.Length > 0)
            {
                Array.ForEach(outdated, group => _removedFrom.Remove(group));
                Save();
            }
        }
    }

    /// <summary>
    /// Replays the removals recorded by the previous process. A group that has added the node back has a later
    /// configuration and ignores them.
    /// </summary>
    internal void Recall()
    {
        lock (_gate)
        {
            SortedDictionary<GroupId, RemovedCall> stored = Planted.RemovalForgotten
                ? []
                : RemovalMarker.Read(disk, runtime.Identity);
            foreach ((GroupId group, RemovedCall removal) in stored)
            {
                _removedFrom[group] = removal;
                runtime.Find(group)?.OnRemoved(removal.Index, shallStop: false, removal.Successors);
            }
        }
    }

    // Call while holding the lock that protects the removals.
    private void Save()
    {
        SortedDictionary<GroupId, RemovedCall> all = new(_removedFrom);
        runtime.Lane.Post(() => Write(all));
    }

    private void Write(SortedDictionary<GroupId, RemovedCall> removals)
    {
        try
        {
            if (removals.Count == 0)
            {
                RemovalMarker.Delete(disk);
                return;
            }

            RemovalMarker.Write(disk, runtime.Identity, removals);
        }
        catch (DiskException)
        {
            // The next start queries the other nodes instead. If the log's disk has failed, the log reports that
            // itself.
        }
    }
}
