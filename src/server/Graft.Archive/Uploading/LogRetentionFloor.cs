using System.Collections.Concurrent;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Tracks which entries a node's log must retain for the archive. See <see cref="NodeSeams.NeedsAbove"/>. Thread-safe.
/// </summary>
/// <remarks>Created before the node. Until the archive has been inspected, all entries are retained.</remarks>
internal sealed class LogRetentionFloor
{
    private readonly ConcurrentDictionary<GroupId, LogIndex> _sealed = new();
    private volatile bool _isSuspended;
    private volatile bool _isOver;

    /// <summary>Whether retention is suspended because this node has no data to archive.</summary>
    internal bool IsSuspended
    {
        get => _isSuspended;
        set => _isSuspended = value;
    }

    /// <summary>Returns the index above which all entries must be retained.</summary>
    internal LogIndex Above(GroupId group) =>
        _isSuspended || _isOver ? new(ulong.MaxValue) : _sealed.GetValueOrDefault(group);

    /// <summary>Ends retention permanently, because this node no longer archives.</summary>
    internal void End() => _isOver = true;

    /// <summary>Removes the records of deleted groups.</summary>
    internal void Forget(Func<GroupId, bool> isDeleted)
    {
        foreach (GroupId group in _sealed.Keys.Where(isDeleted))
        {
            _sealed.TryRemove(group, out _);
        }
    }

    /// <summary>Releases a group's entries up to an index, because they are archived or can no longer be.</summary>
    internal void Release(GroupId group, LogIndex through) =>
        _sealed.AddOrUpdate(group, through, (_, before) => LogIndex.Max(before, through));
}
