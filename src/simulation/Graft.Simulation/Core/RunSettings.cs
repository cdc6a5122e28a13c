namespace Graft.Simulation.Core;

/// <summary>
/// Settings for running a seed. They control the length of the run and whether it may include the data loss phases. The
/// seed determines everything else.
/// </summary>
internal sealed class RunSettings
{
    /// <summary>Whether machines lose their stored data after the cluster has settled.</summary>
    public bool HasLosses { get; init; } = true;

    /// <summary>
    /// The length of the first phase, which injects faults, in simulated seconds. The phase lasts at least sixty
    /// election timeouts.
    /// </summary>
    public int Seconds { get; init; } = 30;

    /// <summary>Receives the trace line by line. Null disables tracing, which is several times faster.</summary>
    public Action<string>? Trace { get; init; }
}
