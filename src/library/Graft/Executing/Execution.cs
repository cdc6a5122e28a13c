namespace Graft;

/// <summary>The output of one execution. The executor never changes the bytes afterwards.</summary>
/// <param name="Result">The result, which the caller receives only after the entry has been applied.</param>
/// <param name="BriefResult">
/// A few hundred bytes at most, which the entry carries instead of a result that is too large for the log.
/// </param>
/// <param name="Effects">The effects, or their final piece if <see cref="Parts"/> is set.</param>
internal readonly record struct Execution(
    ReadOnlyMemory<byte> Result,
    ReadOnlyMemory<byte> BriefResult,
    ReadOnlyMemory<byte> Effects
)
{
    /// <summary>
    /// The parts that precede effects too large for one entry; otherwise null. All parts are read before the next
    /// execution.
    /// </summary>
    internal IEffectsParts? Parts { get; init; }

    /// <summary>
    /// Whether the log and the session keep the result for a retry even if it is large. The result and the effects must
    /// fit in 4 MiB.
    /// </summary>
    internal bool RetainsResult { get; init; }

    /// <summary>Whether the entry omits the command, because the effects repeat the command's bytes.</summary>
    internal bool OmitsCommand { get; init; }

    /// <summary>
    /// Whether this executor can't continue, because the effects replace the state or change how commands are executed.
    /// The leader opens a new executor after the entry has been applied.
    /// </summary>
    internal bool EndsExecutor { get; init; }

    /// <summary>The approximate memory or scratch space that the executor holds until the entry is committed.</summary>
    internal long HeldBytes { get; init; }

    /// <summary>The amount by which the effects enlarge the state. Zero if they replace the state.</summary>
    internal long GrowthBytes { get; init; }

    /// <summary>The size of the existing data that the effects change, which is stored twice for a while.</summary>
    internal long OverwrittenBytes { get; init; }

    /// <summary>Whether the effects are a whole new state, so that the space of the old state is freed.</summary>
    internal bool ReplacesState { get; init; }
}
