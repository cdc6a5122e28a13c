namespace Graft.Simulation.Nodes;

/// <summary>The result of running one seed of the whole-node simulation.</summary>
internal sealed class NodeSeedReport
{
    /// <summary>The seed.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The randomly chosen options, on one line.</summary>
    public required string Options { get; init; }

    /// <summary>The number of turns (scheduled work items) that the simulated processes ran.</summary>
    public required long Turns { get; init; }

    /// <summary>The elapsed simulated time.</summary>
    public required TimeSpan Simulated { get; init; }

    /// <summary>A digest of all turns in order. Identical runs have equal digests.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The number of writes acknowledged to callers.</summary>
    public required long Acknowledged { get; init; }

    /// <summary>The number of reads served to callers.</summary>
    public required long ReadsServed { get; init; }

    /// <summary>The number of injected faults of each kind, by name.</summary>
    public required IReadOnlyDictionary<string, long> Faults { get; init; }

    /// <summary>
    /// The number of occurrences of each <see cref="NodeMark"/> and of each event that nodes logged, by name.
    /// </summary>
    public required IReadOnlyDictionary<string, long> Marks { get; init; }

    /// <summary>
    /// The number of faults generated, including omitted ones (<see cref="NodeRunSettings.Faults"/>).
    /// </summary>
    public required int FaultsDrawn { get; init; }

    /// <summary>The violation, or null if the run passed.</summary>
    public string? Failure { get; init; }

    /// <summary>The code location of the failure, for reports.</summary>
    public string? Where { get; init; }
}
