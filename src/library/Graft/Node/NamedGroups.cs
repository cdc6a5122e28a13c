using Graft.Consensus;

namespace Graft;

/// <summary>
/// The host's access to the groups that have names (docs/internals/node.md, G9 to G11). Lookups are local, and current
/// only after <see cref="CatchUpAsync"/>. Thread-safe.
/// </summary>
internal sealed class NamedGroups(NodeRuntime runtime, GroupRequests requests, Func<GroupActor, GraftGroup> handle)
{
    /// <inheritdoc cref="NodeRuntime.GroupsChanged"/>
    internal Task Changed => runtime.GroupsChanged;

    private GroupActor First => runtime.Find(GroupRegistry.First)!;

    /// <inheritdoc cref="GroupNameTable.Find(string)"/>
    internal NamedGroup? Find(string name) => runtime.Registry.Find(name);

    /// <inheritdoc cref="GroupNameTable.Find(GroupId)"/>
    internal NamedGroup? Find(GroupId id) => runtime.Registry.Find(id);

    /// <inheritdoc cref="GroupNameTable.All"/>
    internal IReadOnlyList<NamedGroup> List() => runtime.Registry.All;

    internal bool IsDeleted(GroupId id) => runtime.IsDeleted(id);

    /// <summary>Returns a group that runs on this node or is registered. Never starts any other.</summary>
    internal GraftGroup? FindGroup(GroupId id) =>
        (runtime.Find(id) ?? (Find(id) is null ? null : runtime.FindForPeer(id))) is { } group && !IsDeleted(id)
            ? handle(group)
            : null;

    /// <summary>Returns the groups on this node whose creation was lost in a recovery.</summary>
    /// <remarks>A group of the current epoch can only be one whose creation this node hasn't applied yet.</remarks>
    internal GroupId[] ListUnregistered() =>
        First is { HasReplayed: true, Epoch.Number: > 1 and uint epoch }
            ? Array.FindAll(runtime.ListKnownGroups(), id =>
                GroupNames.IsAssigned(id) && GroupNames.EpochOf(id) < epoch && !runtime.Registry.IsUsed(id)
            )
            : [];

    /// <summary>Waits until this node knows of all earlier changes. Concurrent calls share a quorum round.</summary>
    /// <exception cref="GraftException">The default group is unavailable.</exception>
    internal Task CatchUpAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        NodeRuntime.ReadGroupsAsync(First, timeout, cancellationToken);

    /// <summary>Creates a group.</summary>
    /// <exception cref="GraftException">The default group is unavailable. Repeating the request is safe.</exception>
    internal Task<GroupCreation> CreateAsync(
        string name,
        Guid request,
        ReadOnlyMemory<byte> settings,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(settings.Length, NamedGroup.SettingsBytesMax, nameof(settings));
        return GroupNames.IsValid(name)
            ? requests.CreateAsync(new NamedGroup(default, name, request, settings), timeout, cancellationToken)
            : throw new ArgumentException($"'{name}' is not a valid name.", nameof(name));
    }

    /// <summary>Deletes a group. If it may still accept writes, its name must be held (G11).</summary>
    /// <inheritdoc cref="CreateAsync" path="/exception"/>
    internal Task DeleteAsync(GroupId id, bool holdsName, TimeSpan timeout, CancellationToken cancellationToken) =>
        requests.ChangeAsync(
            new NameCommand(holdsName ? NameAction.DeleteAndHold : NameAction.Delete, id),
            timeout,
            cancellationToken
        );
}
