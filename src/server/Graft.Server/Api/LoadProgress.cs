namespace Graft.Server;

/// <summary>
/// The progress of the load running on this node, for polling clients. Only one load runs at a time. Thread-safe.
/// </summary>
internal sealed class LoadProgress : IProgress<long>
{
    private bool _isUnderWay;
    private long _size;
    private long _replicated;

    internal bool IsUnderWay => Volatile.Read(ref _isUnderWay);

    /// <summary>The upload's size in bytes, or zero until the upload has been fully received.</summary>
    internal long Size => Volatile.Read(ref _size);

    /// <summary>The number of bytes written to the log so far.</summary>
    internal long Replicated => Volatile.Read(ref _replicated);

    /// <returns>False if another load is running. If true, the caller must call <see cref="End"/>.</returns>
    internal bool TryBegin() => !Interlocked.Exchange(ref _isUnderWay, true);

    /// <summary>Records that the upload has been fully received.</summary>
    internal void Arrived(long size) => Volatile.Write(ref _size, size);

    public void Report(long value) => Volatile.Write(ref _replicated, value);

    internal void End()
    {
        Arrived(0);
        Report(0);
        Volatile.Write(ref _isUnderWay, false);
    }
}
