using Graft.Consensus;

namespace Graft;

/// <summary>This node has written a snapshot of its own state to disk.</summary>
/// <param name="group">The group.</param>
/// <param name="last">The last entry in the snapshot.</param>
/// <param name="bytes">The size of the snapshot in bytes.</param>
public sealed class SnapshotTakenEvent(GroupId group, EntryId last, long bytes) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the last entry in the snapshot.</summary>
    public EntryId Last { get; } = last;

    /// <summary>Gets the size of the snapshot in bytes.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"snapshot of {Group} taken at entry {Last}";
}
