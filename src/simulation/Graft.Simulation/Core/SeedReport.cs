namespace Graft.Simulation.Core;

/// <summary>The result of running one seed.</summary>
internal sealed class SeedReport
{
    public required ulong Seed { get; init; }

    /// <summary>The randomly chosen options, on one line.</summary>
    public required string Options { get; init; }

    /// <summary>The number of core steps.</summary>
    public required long Events { get; init; }

    public required TimeSpan Simulated { get; init; }

    /// <summary>A digest of all events in order. Identical runs have equal digests.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The number of entries acknowledged to clients as committed.</summary>
    public required long Acknowledged { get; init; }

    /// <summary>The number of reads served to clients.</summary>
    public required long ReadsServed { get; init; }

    public required Tally Tally { get; init; }

    /// <summary>The violation, or null if the run passed.</summary>
    public string? Failure { get; init; }

    /// <summary>The code location of the failure, for reports.</summary>
    public string? Where { get; init; }
}
