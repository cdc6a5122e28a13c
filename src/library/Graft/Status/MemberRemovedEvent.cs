using Graft.Consensus;

namespace Graft;

/// <summary>A committed membership change has removed a member from a group.</summary>
/// <param name="group">The group.</param>
/// <param name="node">The removed node, which may be this node.</param>
public sealed class MemberRemovedEvent(GroupId group, NodeId node) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the removed node, which may be this node.</summary>
    public NodeId Node { get; } = node;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"{Node} was removed from {Group}";
}
