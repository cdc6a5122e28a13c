namespace Graft.Cli;

/// <summary>Describes how a node exited.</summary>
/// <param name="Kind">The reason.</param>
/// <param name="Message">The error message, if the node failed.</param>
internal readonly record struct NodeEnd(NodeEndKind Kind, string Message);

/// <summary>The reason that a node exited.</summary>
internal enum NodeEndKind
{
    /// <summary>The node was asked to stop, and remains a member.</summary>
    Stopped,

    /// <summary>The node was removed from its cluster.</summary>
    Removed,

    /// <summary>The node hit a fatal error.</summary>
    Failed,

    /// <summary>A peer refused the node's data directory as stale or copied.</summary>
    Outdated,
}
