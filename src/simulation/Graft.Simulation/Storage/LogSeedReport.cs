namespace Graft.Simulation.Storage;

/// <summary>The result of running one seed of the log simulation.</summary>
internal sealed class LogSeedReport
{
    /// <summary>The seed.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The randomly chosen options, on one line.</summary>
    public required string Options { get; init; }

    /// <summary>The number of steps.</summary>
    public required long Steps { get; init; }

    /// <summary>The number of disk calls.</summary>
    public required long Calls { get; init; }

    /// <summary>The number of times that the process ended without a clean shutdown.</summary>
    public required long Crashes { get; init; }

    /// <summary>The number of acknowledged writes.</summary>
    public required long Acknowledged { get; init; }

    /// <summary>The number of times that the medium was corrupted.</summary>
    public required long Damages { get; init; }

    /// <summary>The number of times that a restart reported lost entries for a group.</summary>
    public required long Losses { get; init; }

    /// <summary>A digest of all steps in order. Identical runs have equal digests.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The violation, or null if the run passed.</summary>
    public string? Failure { get; init; }

    /// <summary>The code location of the failure, for reports.</summary>
    public string? Where { get; init; }
}
