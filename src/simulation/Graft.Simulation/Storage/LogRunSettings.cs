namespace Graft.Simulation.Storage;

/// <summary>Settings for running a seed of the log simulation.</summary>
internal sealed class LogRunSettings
{
    /// <summary>Whether some seeds also corrupt the medium. This changes the history that a seed produces.</summary>
    public bool AllowsRot { get; init; }

    /// <summary>
    /// Whether some of the seeds that don't corrupt the medium (<see cref="AllowsRot"/>) lose or misdirect writes. This
    /// changes the history that a seed produces.
    /// </summary>
    public bool AllowsFalseWrites { get; init; }

    /// <summary>
    /// Receives the trace line by line, and adds the last disk calls to failure reports. Null disables both, which is
    /// faster.
    /// </summary>
    public Action<string>? Trace { get; init; }
}
