namespace Graft.Storage;

/// <summary>
/// Measures the fsync latency of a log. The log's writer starts and ends each measurement, and any thread may read the
/// result.
/// </summary>
/// <param name="time">The clock to measure with.</param>
internal sealed class FlushWatch(TimeProvider time)
{
    private long _lastTicks = -1;
    private long _pendingBytes;

    /// <summary>Called synchronously on the flushing thread after each flush.</summary>
    public Action<FlushReport>? Told { get; set; }

    /// <summary>Called on the flushing thread after each step of maintenance that delays the next batch.</summary>
    internal Action? Stepped { get; init; }

    /// <summary>The duration of the last flush, including its write; null before the first.</summary>
    public TimeSpan? Last => Interlocked.Read(ref _lastTicks) is >= 0 and long ticks ? new TimeSpan(ticks) : null;

    /// <summary>The size of the write that is in progress, or zero.</summary>
    internal long PendingBytes => Volatile.Read(ref _pendingBytes);

    internal void Expect(long bytes) => Volatile.Write(ref _pendingBytes, bytes);

    /// <summary>Starts timing a write and its flush.</summary>
    /// <returns>A timestamp to pass to <see cref="End"/>.</returns>
    public long Begin() => time.GetTimestamp();

    /// <summary>Records a successful flush. Not called for a failed one.</summary>
    /// <param name="begun">The timestamp returned by <see cref="Begin"/>.</param>
    /// <param name="bytes">The number of bytes written.</param>
    /// <param name="writes">The number of writes that became durable.</param>
    /// <param name="entries">The number of entries in those writes.</param>
    public void End(long begun, long bytes, int writes, int entries)
    {
        TimeSpan elapsed = time.GetElapsedTime(begun);
        Interlocked.Exchange(ref _lastTicks, elapsed.Ticks);
        Told?.Invoke(new FlushReport(elapsed, bytes, writes, entries));
        Expect(0);
    }
}
