using Graft.Bench.Limits;

namespace Graft.Bench.Cluster;

/// <summary>The results of a comparison, as medians over all rounds.</summary>
internal sealed class ContestResult(
    IReadOnlyDictionary<int, LimitFigures> limits,
    IReadOnlyDictionary<ClusterLoad, ClusterRun[]> runs
)
{
    /// <summary>Returns the hardware limits for a message size, measured in the same rounds.</summary>
    internal LimitFigures LimitsOf(int size) => limits[size];

    /// <param name="load">One of the plan's loads.</param>
    /// <param name="side">The system's index in the plan.</param>
    internal ClusterRun Of(ClusterLoad load, int side) => runs[load][side];
}
