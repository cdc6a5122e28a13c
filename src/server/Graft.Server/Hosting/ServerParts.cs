using System.Diagnostics.Metrics;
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

    /// <summary>The data of the <c>graft run</c> application, or null if there is no application.</summary>
    internal IApplicationData? Application { get; init; }

    /// <summary>Additional HTTP routes that need the node's health collector.</summary>
    internal Func<ClusterView, NodeHealthCollector, IReadOnlyList<Route>> ApiRoutes { get; init; } =
        static (_, _) => [];

    /// <summary>Additional HTTP routes.</summary>
    internal Func<ClusterView, IReadOnlyList<Route>> Routes { get; init; } = static _ => [];

    /// <summary>The meter factory of the web server. Set by the server.</summary>
    internal IMeterFactory? WebMeters { get; init; }

    /// <summary>Replaces the measurement of the data disk in tests.</summary>
    internal Func<Storage.DiskCapacity>? MeasureDisk { get; init; }

    /// <summary>A test's clock for the node, its database, connections and cookies. Null for the real clocks.</summary>
    internal TimeProvider? Time { get; init; }
}
