using System.Globalization;

namespace Graft.Simulation.Nodes;

/// <summary>The results of running a <see cref="MachineSimulation"/> over a range of seeds.</summary>
public sealed record SimulationReport
{
    internal SimulationReport() { }

    /// <summary>
    /// Whether the results that callers received fit a single order of all calls, all replicas behaved identically, and
    /// the cluster settled.
    /// </summary>
    public bool IsLinearizable => Failure is null;

    /// <summary>A description of the violation, or null if there is none.</summary>
    public string? Failure { get; private init; }

    /// <summary>The seed that failed, or null if none did.</summary>
    public ulong? FailedSeed { get; private init; }

    /// <summary>The number of seeds that were run, including any that failed.</summary>
    public int Seeds { get; private init; }

    /// <summary>The total simulated time of all seeds.</summary>
    public TimeSpan Simulated { get; private init; }

    /// <summary>The number of writes acknowledged to callers.</summary>
    public long Writes { get; private init; }

    /// <summary>The number of reads that returned a result.</summary>
    public long Reads { get; private init; }

    /// <summary>The number of injected faults and membership changes.</summary>
    public long Faults { get; private init; }

    /// <summary>Returns the verdict and the totals on one line.</summary>
    public override string ToString()
    {
        string sums = string.Create(
            CultureInfo.InvariantCulture,
            $"{Seeds} seeds, {(long)Simulated.TotalHours:00}:{Simulated:mm\\:ss} simulated, {Writes} writes and "
                + $"{Reads} reads completed, {Faults} faults"
        );
        return IsLinearizable ? $"linearizable: {sums}" : $"FAILED, seed {FailedSeed}: {Failure} ({sums})";
    }

    internal SimulationReport With(NodeSeedReport seed) =>
        new()
        {
            Failure = seed.Failure,
            FailedSeed = seed.Failure is null ? null : seed.Seed,
            Seeds = Seeds + 1,
            Simulated = Simulated + seed.Simulated,
            Writes = Writes + seed.Acknowledged,
            Reads = Reads + seed.ReadsServed,
            Faults = Faults + seed.Faults.Values.Sum(),
        };
}
