using Graft.Consensus;

namespace Graft;

/// <summary>This node has replaced its state with another node's snapshot.</summary>
/// <param name="group">The group.</param>
/// <param name="last">The last entry in the snapshot.</param>
public sealed class SnapshotInstalledEvent(GroupId group, EntryId last) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the last entry in the snapshot.</summary>
    public EntryId Last { get; } = last;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"snapshot of {Group} installed at entry {Last}";
}
