namespace Graft.Bench.Cluster;

/// <summary>The systems and loads of a comparison.</summary>
/// <param name="Sides">The systems to compare. The first is the baseline.</param>
/// <param name="Loads">The loads that each system runs in every round.</param>
internal sealed record ContestPlan(IReadOnlyList<ClusterSide> Sides, IReadOnlyList<ClusterLoad> Loads)
{
    internal int Rounds { get; init; } = 5;

    /// <summary>The warm-up time in seconds before the first round.</summary>
    internal double Warm { get; init; } = 10;

    /// <summary>
    /// Whether each cluster has the machine to itself while it warms up, and then runs each load once. By default, all
    /// clusters warm up together.
    /// </summary>
    internal bool WarmsUpSeparately { get; init; }

    /// <summary>Whether the comparison continues if a system other than the first one fails.</summary>
    internal bool RivalsMayFail { get; init; }

    /// <summary>The parent of the temporary data directory.</summary>
    internal string Directory { get; init; } = Path.GetTempPath();
}
