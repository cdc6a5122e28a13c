using Graft.Network;

namespace Graft.Client;

/// <summary>The result of one round of leader discovery.</summary>
/// <param name="Info">The most up-to-date view of the group, or null if no node responded.</param>
/// <param name="Route">The route to the leader, or null if no node knew of one.</param>
internal sealed record Discovery(GroupInfo? Info, LeaderRoute? Route)
{
    /// <summary>A node's message that the named database doesn't exist, or null.</summary>
    internal string? NotFound { get; init; }
}
