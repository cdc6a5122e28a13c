using Graft.Consensus;

namespace Graft;

/// <summary>The callbacks through which a <see cref="NodeRuntime"/> notifies the layers above it.</summary>
internal sealed class RuntimeCallbacks
{
#pragma warning disable MA0046 // An event only because subscribing must be thread-safe.
    /// <inheritdoc cref="NodeSeams.GroupDeleted"/>
    internal event Action<GroupId>? GroupDeleted;
#pragma warning restore MA0046

    /// <summary>Publishes events to the application.</summary>
    internal EventBroadcaster Broadcaster { get; } = new();

    /// <summary>Called in a separate work item for conditions that need an operator's action.</summary>
    internal Action<GroupAlarm>? Alarmed { get; set; }

    /// <summary>Called when this node is removed from a group.</summary>
    internal Action<Removal>? Removed { get; set; }

    /// <summary>Serves <see cref="Network.CallMethod.Activity"/>; null unless the node is a server.</summary>
    internal Func<GroupId, ReadOnlyMemory<byte>, byte[]>? ServeActivity { get; set; }

    /// <summary>Produces the health report on a named group; null unless the node is a server.</summary>
    internal Func<GroupId, ValueTask<Network.NodeVitals>>? DescribeNamedGroup { get; set; }

    /// <summary>Serves <see cref="Network.CallMethod.Databases"/>; null unless the node is a server.</summary>
    internal Func<Network.CallRequest, CancellationToken, Task<WriteResult>>? ServeDatabases { get; set; }

    /// <summary>Returns whether this node must not become a voter of a group yet. Called by that group.</summary>
    internal Func<GroupId, bool>? DeclinesPromotion { get; set; }

    /// <summary>Called when a group moves to a later epoch.</summary>
    internal Action? EpochAdvanced { get; set; }

    /// <summary>Called when this node has produced a complete backup.</summary>
    internal Action? BackedUp { get; set; }

    /// <summary>Called when the node has failed permanently and must stop communicating.</summary>
    internal Action? Failed { get; set; }

    internal void OnGroupDeleted(GroupId group) => GroupDeleted?.Invoke(group);
}
