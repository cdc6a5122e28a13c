using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>Extensions that another Graft component adds to a server.</summary>
internal sealed record ServerParts
{
    /// <summary>
    /// Creates the state machines of groups other than the database's. Returns null for an unknown group.
    /// </summary>
    internal Func<GroupId, IStateMachine?> Machines { get; init; } = static _ => null;

    /// <summary>Adds to the node's health report.</summary>
    internal Func<NodeVitals, NodeVitals> Vitals { get; init; } = static vitals => vitals;

    /// <summary>
    /// Backs up a named database of the <c>graft run</c> application instead of the server's own database. Null if
    /// there is no application. The Boolean argument allows this node's possibly stale copy to be used. Returns whether
    /// all of the application's databases have now been backed up.
    /// </summary>
    internal Func<string?, bool, Stream, CancellationToken, Task<bool>>? BackUp { get; init; }

    /// <summary>Additional HTTP routes.</summary>
    internal Func<ClusterView, IReadOnlyList<Route>> Routes { get; init; } = static _ => [];
}
