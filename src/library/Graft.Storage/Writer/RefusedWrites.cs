using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Tracks writes rejected by a full disk, and decides which writes may proceed before they are resubmitted. All log
/// writers share this rule.
/// </summary>
/// <remarks>
/// <para>
/// After a write is rejected, later writes of the same group are also rejected until the first one is resubmitted.
/// Otherwise their entries would leave a gap, and their hard state would be overwritten by the older write. To avoid
/// delaying votes, a group can abandon the rejected writes with <see cref="LogWrite.ReplacesRefused"/>
/// (docs/internals/protocol.md, "A full disk").
/// </para>
/// <para>
/// A compaction may go first if it ends below everything that the rejected writes touch. Such a compaction doesn't
/// affect those writes, is not needed for any vote or acknowledgement, and frees the disk space that they are waiting
/// for.
/// </para>
/// <para>Not thread-safe.</para>
/// </remarks>
internal sealed class RefusedWrites
{
    private readonly SortedDictionary<GroupId, (LogWrite First, LogIndex Untouched)> _groups = [];

    /// <summary>Whether no group is blocked by a rejected write.</summary>
    public bool IsEmpty => _groups.Count == 0;

    /// <summary>
    /// Returns whether a write must wait for a rejected write of the same group. Call this method before staging each
    /// write. Passing the first rejected write, or a replacement for it, unblocks the group.
    /// </summary>
    public bool MustWait(LogWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        if (_groups.Count == 0 || !_groups.TryGetValue(write.Group, out (LogWrite First, LogIndex Untouched) refused))
        {
            return false;
        }

        if (refused.First == write || write.ReplacesRefused)
        {
            _groups.Remove(write.Group);
            return false;
        }

        if (write.CompactsThrough is { } through && through <= refused.Untouched)
        {
            return false;
        }

        Note(write);
        return true;
    }

    /// <summary>Records that the log had no space for a write.</summary>
    public void Note(LogWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        _groups[write.Group] = _groups.TryGetValue(write.Group, out (LogWrite First, LogIndex Untouched) refused)
            ? (refused.First, LogIndex.Min(refused.Untouched, write.LeavesThrough))
            : (write, write.LeavesThrough);
    }
}
