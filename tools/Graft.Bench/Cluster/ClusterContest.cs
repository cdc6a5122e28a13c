using Graft.Bench.Limits;

namespace Graft.Bench.Cluster;

/// <summary>Measures clusters in alternating rounds, so that background load affects all of them equally.</summary>
internal static class ClusterContest
{
    private static readonly TimeSpan LimitTime = TimeSpan.FromSeconds(0.2);

    /// <summary>Starts all clusters in empty directories, measures them and cleans up.</summary>
    /// <exception cref="IOException">A node didn't start.</exception>
    /// <exception cref="BenchmarkFailedException">A cluster didn't serve requests.</exception>
    /// <exception cref="OperationCanceledException">The run was canceled.</exception>
    internal static async Task<ContestResult> RunAsync(ContestPlan plan, CancellationToken cancellation)
    {
        string root = Path.Join(plan.Directory, $"graft-bench-{Environment.ProcessId}");
        Directory.CreateDirectory(root);
        List<IMeasuredCluster> clusters = [];
        try
        {
            foreach ((int at, ClusterSide side) in plan.Sides.Index())
            {
                string data = Directory.CreateDirectory(Path.Join(root, $"side{at}")).FullName;
                clusters.Add(await side.StartAsync(data, cancellation));
            }

            if (plan.Warm > 0)
            {
                ClusterLoad warm = plan.Loads[0] with { Clients = 64, Seconds = plan.Warm };
                await Task.WhenAll(
                    clusters.Select(cluster => cluster.LoadAsync(warm, static () => Task.CompletedTask, cancellation))
                );
            }

            return await MeasureAsync(plan, clusters, root, cancellation);
        }
        finally
        {
            foreach (IMeasuredCluster cluster in clusters)
            {
                await cluster.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task<ContestResult> MeasureAsync(
        ContestPlan plan,
        List<IMeasuredCluster> clusters,
        string root,
        CancellationToken cancellation
    )
    {
        int[] sizes = [.. plan.Loads.Select(static load => load.Size).Distinct()];
        var limits = sizes.ToDictionary(static size => size, size => new MachineLimits(root, size, LimitTime));
        var runs = plan.Loads.ToDictionary(
            static load => load,
            _ => plan.Sides.Select(static _ => new List<ClusterRun>()).ToArray()
        );
        try
        {
            for (int round = 1; round <= plan.Rounds; round++)
            {
                foreach (MachineLimits limit in limits.Values)
                {
                    limit.Measure();
                }

                foreach (ClusterLoad load in plan.Loads)
                {
                    foreach ((int side, IMeasuredCluster cluster) in clusters.Index())
                    {
                        ClusterRun run = await ClusterRun.MeasureAsync(cluster, load, cancellation);
                        runs[load][side].Add(run);
                        string who = $"{load.Clients} × {load.What} of {load.Size} bytes, {plan.Sides[side].Name}";
                        await Progress.SayAsync($"round {round} of {plan.Rounds}, {who}: {run.PerSecond:N0}/s");
                    }
                }
            }

            return new ContestResult(
                limits.ToDictionary(static limit => limit.Key, static limit => limit.Value.Figures),
                runs.ToDictionary(static run => run.Key, static run => Array.ConvertAll(run.Value, ClusterRun.MedianOf))
            );
        }
        finally
        {
            foreach (MachineLimits limit in limits.Values)
            {
                limit.Dispose();
            }
        }
    }
}
