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
        Contestant[] contestants =
        [
            .. plan.Sides.Select((side, at) => new Contestant(side, at > 0 && plan.RivalsMayFail)),
        ];
        try
        {
            foreach ((int at, Contestant contestant) in contestants.Index())
            {
                string data = Directory.CreateDirectory(Path.Join(root, $"side{at}")).FullName;
                await contestant.StartAsync(data, cancellation);
            }

            if (plan.Warm > 0)
            {
                await WarmUpAsync(plan, contestants.Where(static each => each.Side.NeedsWarmUp), cancellation);
            }

            return await MeasureAsync(plan, contestants, root, cancellation);
        }
        finally
        {
            foreach (Contestant contestant in contestants)
            {
                await contestant.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task WarmUpAsync(
        ContestPlan plan,
        IEnumerable<Contestant> contestants,
        CancellationToken cancellation
    )
    {
        ClusterLoad warm = plan.Loads[0] with { Clients = 64, Seconds = plan.Warm };
        if (!plan.WarmsUpSeparately)
        {
            await Task.WhenAll(contestants.Select(contestant => contestant.WarmUpAsync(warm, cancellation)));
            return;
        }

        foreach (Contestant contestant in contestants)
        {
            await Progress.SayAsync($"warming up {contestant.Side.Name}");
            foreach (ClusterLoad load in plan.Loads.Prepend(warm))
            {
                await contestant.WarmUpAsync(load, cancellation);
            }
        }
    }

    private static async Task<ContestResult> MeasureAsync(
        ContestPlan plan,
        Contestant[] contestants,
        string root,
        CancellationToken cancellation
    )
    {
        int[] sizes = [.. plan.Loads.Select(static load => load.Size).Distinct()];
        var limits = sizes.ToDictionary(static size => size, size => new MachineLimits(root, size, LimitTime));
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
                    foreach (Contestant contestant in contestants)
                    {
                        await contestant.MeasureAsync(load, $"round {round} of {plan.Rounds}", cancellation);
                    }
                }
            }

            return new ContestResult(
                limits.ToDictionary(static limit => limit.Key, static limit => limit.Value.Figures),
                contestants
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
