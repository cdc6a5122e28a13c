using Graft.Bench.Limits;

namespace Graft.Bench.Cluster;

/// <summary>The results of a comparison, as medians over all rounds.</summary>
internal sealed class ContestResult(
    IReadOnlyDictionary<int, LimitFigures> limits,
    IReadOnlyList<Contestant> contestants
)
{
    /// <summary>Returns the hardware limits for a message size, measured in the same rounds.</summary>
    internal LimitFigures LimitsOf(int size) => limits[size];

    /// <param name="load">One of the plan's loads.</param>
    /// <param name="side">The system's index in the plan.</param>
    /// <exception cref="BenchmarkFailedException">The system finished no round of this load.</exception>
    internal ClusterRun Of(ClusterLoad load, int side) =>
        Find(load, side) ?? throw new BenchmarkFailedException($"{contestants[side].Side.Name} has no result.");

    /// <summary>Like <see cref="Of"/>, but returns null if the system has no result.</summary>
    internal ClusterRun? Find(ClusterLoad load, int side) => contestants[side].MedianOf(load);

    /// <summary>Returns the reason why a system's measurements ended early; null if they didn't.</summary>
    internal string? FailureOf(int side) => contestants[side].Failure;
}
