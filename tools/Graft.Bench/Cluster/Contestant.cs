namespace Graft.Bench.Cluster;

/// <summary>One system's cluster and measurements during a comparison.</summary>
/// <param name="side">The system.</param>
/// <param name="mayFail">Whether a failure only ends this system's measurements, instead of the comparison.</param>
internal sealed class Contestant(ClusterSide side, bool mayFail) : IAsyncDisposable
{
    private readonly List<(ClusterLoad Load, ClusterRun Run)> _runs = [];
    private IMeasuredCluster? _cluster;

    internal ClusterSide Side => side;

    /// <summary>The reason why the system's measurements ended early; null if they didn't.</summary>
    internal string? Failure { get; private set; }

    internal Task StartAsync(string root, CancellationToken cancellation) =>
        RunStepAsync(async () => _cluster = await side.StartAsync(root, cancellation), cancellation);

    internal Task WarmUpAsync(ClusterLoad load, CancellationToken cancellation) =>
        RunStepAsync(() => _cluster!.LoadAsync(load, static () => Task.CompletedTask, cancellation), cancellation);

    /// <param name="load">The workload.</param>
    /// <param name="round">The round's description in progress messages.</param>
    /// <param name="cancellation">Cancels the load.</param>
    internal Task MeasureAsync(ClusterLoad load, string round, CancellationToken cancellation) =>
        RunStepAsync(
            async () =>
            {
                ClusterRun run = await ClusterRun.MeasureAsync(_cluster!, load, cancellation);
                _runs.Add((load, run));
                await Progress.SayAsync(
                    $"{round}, {load.Clients} × {load.What} of {load.Size} bytes, {side.Name}: {run.PerSecond:N0}/s"
                );
            },
            cancellation
        );

    /// <summary>Returns the medians of the finished rounds; null if there are none.</summary>
    internal ClusterRun? MedianOf(ClusterLoad load)
    {
        ClusterRun[] runs = [.. _runs.Where(each => each.Load == load).Select(static each => each.Run)];
        return runs.Length == 0 ? null : ClusterRun.MedianOf(runs);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _cluster, null) is { } cluster)
        {
            await cluster.DisposeAsync();
        }
    }

    private async Task RunStepAsync(Func<Task> step, CancellationToken cancellation)
    {
        if (Failure is not null)
        {
            return;
        }

        try
        {
            await step();
        }
        catch (Exception failure) when (mayFail && !cancellation.IsCancellationRequested)
        {
            Failure = failure.Message;
            await Progress.SayAsync($"{side.Name} failed, so the comparison continues without it. {Failure}");
            await DisposeAsync();
        }
    }
}
