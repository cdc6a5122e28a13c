using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Chooses the engine of a new database, and delays its upgrade until all initial nodes have joined.</summary>
internal sealed class EngineBootstrap(Engines engines)
{
    private bool _haveAllJoined;

    /// <summary>
    /// Set if this node has just bootstrapped a cluster with nodes of an older release. The database then starts with
    /// that release's rule set, and is upgraded as usual.
    /// </summary>
    internal MixedCluster? MixedCluster { get; set; }

    internal SqlRules FirstRules => MixedCluster is { } mixed ? RuleSets.All[mixed.Format - 1] : engines.Own.Rules;

    internal Engine FirstEngine =>
        engines.Own is var own && MixedCluster is not null ? new Engine(own.Library, own.ForeignKeys, FirstRules) : own;

    // Until the older nodes have joined, all members support the newest rules, which those nodes couldn't apply.
    internal bool HaveAllJoined(Membership members) =>
        _haveAllJoined |= members.Members.Length >= (MixedCluster?.Size ?? 0);
}
