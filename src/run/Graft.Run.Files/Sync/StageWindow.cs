namespace Graft.Run.Files;

/// <summary>Limits the bytes in flight according to the measured throughput. Not thread-safe.</summary>
/// <remarks>Commits share the log with staged blocks, so each commit waits for all bytes in flight.</remarks>
internal sealed class StageWindow
{
    internal const int BatchBytesMax = 1 << 20;

    private const int BytesMin = 512 << 10;
    private const int BytesMax = 8 << 20;

    private static readonly TimeSpan QueueDelay = TimeSpan.FromMilliseconds(250);

    // The latency of an idle link, which a smaller window wouldn't reduce.
    private TimeSpan _latencyMin = TimeSpan.MaxValue;

    /// <summary>The number of bytes in flight at which the next batch must wait.</summary>
    internal int Bytes { get; private set; } = BytesMin;

    internal int BatchBytes => Math.Min(Bytes / 2, BatchBytesMax);

    /// <summary>Adjusts the window after a batch was applied.</summary>
    /// <param name="backlog">The bytes that were in flight when the batch was sent, including its own.</param>
    /// <param name="latency">The time since the batch was sent.</param>
    internal void Record(long backlog, TimeSpan latency)
    {
        _latencyMin = latency < _latencyMin ? latency : _latencyMin;
        double load = latency / (_latencyMin + QueueDelay);
        double capacity = backlog / Math.Max(load, 0.5);

        // A small batch that was on time doesn't show that the link is slow.
        Bytes = (int)Math.Clamp(load > 1 ? capacity : Math.Max(Bytes, capacity), BytesMin, BytesMax);
    }
}
