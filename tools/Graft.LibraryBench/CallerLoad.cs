using System.Diagnostics;
using System.Security.Cryptography;
using Graft.NodeProcess;

namespace Graft.LibraryBench;

/// <summary>Closed-loop callers, the same for every library. Each write is a new array of random bytes.</summary>
internal sealed class CallerLoad(ILibraryNode node, LoadOrder order)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    private static readonly byte[] RandomBytes = RandomNumberGenerator.GetBytes(2 << 20);

    private bool _isMeasured;
    private bool _isRunning = true;
    private long _failed;
    private string? _firstFailure;

    /// <param name="output">Receives a line at the start and at the end of the measurement.</param>
    internal async Task<LoadResult> RunAsync(TextWriter output)
    {
        Task<List<long>>[] callers = [.. Enumerable.Range(0, order.Clients).Select(_ => Task.Run(CallAsync))];
        await Task.Delay(TimeSpan.FromSeconds(order.Before));
        await output.WriteLineAsync(LoadOrder.Measuring);
        long start = Stopwatch.GetTimestamp();
        Volatile.Write(ref _isMeasured, true);
        await Task.Delay(TimeSpan.FromSeconds(order.Seconds));
        Volatile.Write(ref _isMeasured, false);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        Volatile.Write(ref _isRunning, false);
        await output.WriteLineAsync(LoadOrder.Measured);
        List<long>[] latencies = await Task.WhenAll(callers);
        if (_firstFailure is not null)
        {
            await Console.Error.WriteLineAsync($"A write failed: {_firstFailure}");
        }

        return LoadResult.Of(latencies.SelectMany(static each => each), _failed, seconds);
    }

    private async Task<List<long>> CallAsync()
    {
        List<long> latencies = [];
        while (Volatile.Read(ref _isRunning))
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                int offset = Random.Shared.Next(RandomBytes.Length - order.Size);
                await node.WriteAsync(RandomBytes.AsSpan(offset, order.Size).ToArray());
                if (Volatile.Read(ref _isMeasured))
                {
                    latencies.Add(Stopwatch.GetTimestamp() - start);
                }
            }
#pragma warning disable CA1031 // The libraries have no common exception type.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Interlocked.Add(ref _failed, Volatile.Read(ref _isMeasured) ? 1 : 0);
                _firstFailure ??= failure.Message;
                await Task.Delay(RetryDelay);
            }
        }

        return latencies;
    }
}
