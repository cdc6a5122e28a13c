using System.Diagnostics;
using Graft.NodeProcess;

namespace Graft.Bench.Cluster;

/// <summary>Closed-loop clients in this process: each sends its next call when the previous one completes.</summary>
internal sealed class OutsideLoad(ClusterLoad load, Func<int, IMeasuredCaller> caller)
{
    private bool _isMeasured;
    private bool _isRunning = true;

    /// <inheritdoc cref="IMeasuredCluster.LoadAsync"/>
    internal async Task<LoadResult> RunAsync(Func<Task> edge, CancellationToken cancellation)
    {
        IMeasuredCaller[] callers = [.. Enumerable.Range(0, load.Clients).Select(caller)];

        // Each client writes once first, so that its key exists for reads.
        CallEnd[] first = await Task.WhenAll(callers.Select(static each => each.WriteAsync()));
        if (Array.FindIndex(first, static end => end.Outcome != CallOutcome.Done) is >= 0 and int at)
        {
            CallEnd failed = first[at];
            throw new BenchmarkFailedException($"The first write failed with outcome {failed.Outcome}. {failed.Text}");
        }

        Task<(List<long> Done, long Failed)>[] running =
        [
            .. callers.Select(each => Task.Run(() => CallAsync(each), CancellationToken.None)),
        ];
        double seconds;
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(load.Before), cancellation);
            await edge();
            long start = Stopwatch.GetTimestamp();
            Volatile.Write(ref _isMeasured, true);
            await Task.Delay(TimeSpan.FromSeconds(load.Seconds), cancellation);
            Volatile.Write(ref _isMeasured, false);
            seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
            await edge();
        }
        finally
        {
            Volatile.Write(ref _isRunning, false);
            await Task.WhenAll(running);
        }

        (List<long> Done, long Failed)[] ended = await Task.WhenAll(running);
        return LoadResult.Of(
            ended.SelectMany(static each => each.Done),
            ended.Sum(static each => each.Failed),
            seconds
        );
    }

    private async Task<(List<long> Done, long Failed)> CallAsync(IMeasuredCaller each)
    {
        List<long> done = [];
        long failed = 0;
        while (Volatile.Read(ref _isRunning))
        {
            long start = Stopwatch.GetTimestamp();
            CallEnd end = load.Read is null ? await each.WriteAsync() : await each.ReadAsync();
            if (!Volatile.Read(ref _isMeasured))
            {
                continue;
            }

            if (end.Outcome == CallOutcome.Done)
            {
                done.Add(Stopwatch.GetTimestamp() - start);
            }
            else
            {
                failed++;
            }
        }

        return (done, failed);
    }
}
