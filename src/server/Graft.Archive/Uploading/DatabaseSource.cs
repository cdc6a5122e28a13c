using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Gives the archiver this node's view of the named databases. The functions must be thread-safe.</summary>
/// <param name="Find">Returns the name of a group's database, and its creation time if known.</param>
/// <param name="IsDeleted">Returns whether a group has a tombstone.</param>
internal sealed record DatabaseSource(
    Func<GroupId, (string Name, DateTimeOffset? CreatedAt)?> Find,
    Func<GroupId, bool> IsDeleted
)
{
    /// <summary>Whether the cluster has ever had a named database. If not, there are no markers to list.</summary>
    internal Func<bool> WasUsed { get; init; } = static () => true;

    /// <summary>Called when the archiver has stopped using the notes of some deleted groups.</summary>
    internal Action? OnReleased { get; init; }

    /// <summary>Adds the name of the database to a problem, unless the group is the default one.</summary>
    internal string Describe(GroupId group, string problem) =>
        group == GraftNode.DefaultGroup ? problem : $"Database {Find(group)?.Name ?? $"{group.Value}"}: {problem}";
}
