using Graft.Consensus;

namespace Graft;

/// <summary>A group has a new leader, or this node no longer knows of a leader.</summary>
/// <remarks>To guard work that only the leader may do, use <see cref="GraftGroup.Leadership"/> instead.</remarks>
/// <param name="group">The group.</param>
/// <param name="leader">The leader, or null if no leader is known.</param>
/// <param name="term">This node's term.</param>
public sealed class LeaderChangedEvent(GroupId group, NodeId? leader, Term term) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the leader, or null if no leader is known.</summary>
    public NodeId? Leader { get; } = leader;

    /// <summary>Gets this node's term.</summary>
    public Term Term { get; } = term;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() =>
        Leader is { } node ? $"{node} leads {Group} in {Term}" : $"{Group} has no leader";
}
