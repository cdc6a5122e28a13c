using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft;

/// <summary>Describes the removal of this node from a group.</summary>
/// <param name="Group">The group that the node was removed from.</param>
/// <param name="Index">The index of the committed configuration that no longer includes the node.</param>
/// <param name="ShallStop">Whether the removal request also asked the node to stop.</param>
public sealed record Removal(GroupId Group, LogIndex Index, bool ShallStop)
{
    /// <summary>The addresses of the remaining members.</summary>
    internal ImmutableArray<(NodeId Node, string Address)> Successors { get; init; } = [];
}
