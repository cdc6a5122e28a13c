namespace Graft.Simulation.Nodes;

/// <summary>Describes a <see cref="Subject"/> that replicates effects on pages.</summary>
/// <param name="Pin">Pins a replica's committed pages. Returns null before the switch to effects.</param>
/// <param name="Reference">
/// Returns the command that a machine without an executor must apply instead of an executed one; null to skip it.
/// </param>
/// <param name="ContentsOf">Returns the digest of the contents of a machine without an executor.</param>
/// <param name="Description">Describes the run in reports.</param>
internal sealed record SubjectPages(
    Func<IStateMachine, IPinnedPages?> Pin,
    Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> Reference,
    Func<IStateMachine, ValueTask<UInt128>> ContentsOf,
    string Description
)
{
    /// <summary>
    /// Creates a replica that executes each command again before it applies the command's effects. The function that
    /// comes with the replica describes the first difference between the two executions, or returns null.
    /// </summary>
    internal required Func<SimulatedMachineContext, (IExecutingStateMachine, Func<string?>)> OpenAudited { get; init; }

    /// <summary>Removes the part of a result that a machine without an executor doesn't return.</summary>
    internal required Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> ReferenceResult { get; init; }

    /// <summary>
    /// Returns the timestamps with which a machine without an executor sees the same time as the executor, given a
    /// replica that has applied the earlier commands.
    /// </summary>
    internal required Func<IStateMachine, AppliedAt, AppliedAt> ReferenceTime { get; init; }

    /// <summary>Returns whether the result of a transaction's commit is a conflict.</summary>
    internal Func<ReadOnlyMemory<byte>, bool> IsConflict { get; init; } = static _ => false;

    /// <summary>Whether a command is the switch, which even a healthy cluster may reject.</summary>
    internal Func<ReadOnlyMemory<byte>, bool> IsSwitch { get; init; } = static _ => false;
}
