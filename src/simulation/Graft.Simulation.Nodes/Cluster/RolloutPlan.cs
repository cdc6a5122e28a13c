using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>The leader priorities and state machine versions of a run's machines.</summary>
/// <remarks>Uses its own random stream, so that runs without either feature are unaffected.</remarks>
internal sealed class RolloutPlan
{
    /// <summary>The version of the application that a run upgrades to.</summary>
    internal const int LatestVersion = 2;

    private readonly SeededRandom _random;
    private readonly SortedDictionary<string, int> _priorities = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _versions = new(StringComparer.Ordinal);

    internal RolloutPlan(SeededRandom random, NodeRunSettings settings)
    {
        _random = random;
        bool isAllowed = settings is { HasRollouts: true, Subject: null };
        HasPriorities = random.Chance(300) && isAllowed;
        HasVersions = random.Chance(300) && isAllowed && !settings.ReplicatesEffects;
    }

    /// <summary>Whether machines have leader priorities.</summary>
    internal bool HasPriorities { get; }

    /// <summary>Whether priorities have been checked, so that nodes start without one.</summary>
    internal bool ArePrioritiesOver { get; set; }

    /// <summary>Whether machines are upgraded when they restart.</summary>
    internal bool HasVersions { get; }

    /// <summary>Returns a machine's priority. The range is small, so that ties are common.</summary>
    internal int PriorityOf(SimulatedNode node)
    {
        if (!HasPriorities || ArePrioritiesOver || node.Kind == MemberKind.Witness)
        {
            return 0;
        }

        _priorities.TryAdd(node.Name, _random.Next(0, 2));
        return _priorities[node.Name];
    }

    /// <summary>Returns the version that a machine has run since its last start.</summary>
    internal int VersionOf(SimulatedNode node) => _versions.GetValueOrDefault(node.Name);

    /// <summary>Possibly upgrades a starting machine, and returns its version.</summary>
    /// <param name="node">The machine.</param>
    /// <param name="isFounder">Whether the machine is starting for the first time, as an initial member.</param>
    internal int Upgrade(SimulatedNode node, bool isFounder)
    {
        // A machine that joins must support whichever version is activated meanwhile. All initial members support
        // version 1, except that a run may start with an unversioned first node.
        _versions[node.Name] =
            !HasVersions ? 0
            : isFounder ? (_versions.Count == 0 ? _random.Next(0, 1) : _random.Next(1, LatestVersion))
            : node.Id is null ? LatestVersion
            : Math.Min(LatestVersion, VersionOf(node) + _random.Next(0, 1));
        return VersionOf(node);
    }
}
