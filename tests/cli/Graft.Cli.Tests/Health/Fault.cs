namespace Graft.Cli.Tests;

/// <summary>A way to break a cluster, and the experiment that shows what still works.</summary>
/// <param name="Form">Starts the cluster.</param>
/// <param name="Inject">Breaks it.</param>
/// <param name="Finding">The condition to expect, as <c>id state</c>, or empty if the cluster stays healthy.</param>
/// <param name="Experiment">The experiment.</param>
/// <param name="Works">Both the expected prediction and the expected result of the experiment.</param>
internal sealed record Fault(
    Func<FaultCluster, Task> Form,
    Func<FaultCluster, Task> Inject,
    string Finding,
    Experiment Experiment,
    bool Works
)
{
    /// <summary>Whether the fault takes seconds to detect or to repair.</summary>
    internal bool IsSlow { get; init; }

    /// <summary>Whether the fault stalls the first node, which must then be unready.</summary>
    internal bool StallsFirstNode { get; init; }
}
