namespace Graft.Server;

/// <summary>Limits and counts a node's streams of row changes, over all databases. Thread-safe.</summary>
internal sealed class ChangeStreamSlots(ServerOptions options)
{
    private const int LargeRowsMax = 8;

    // Streams may take a quarter of the node's HTTP connections. One user can hold three quarters of the streams.
    private readonly MemoryBudget _slots = new(Math.Max(1, OpenFiles.Share(options.HttpConnectionsMax, part: 2) / 4));
    private int _count;

    /// <summary>The number of open streams.</summary>
    internal int Count => Volatile.Read(ref _count);

    /// <summary>Limits the streams that read a large row at the same time.</summary>
    internal MemoryBudget LargeRows { get; } = new(LargeRowsMax);

    internal bool TryReserve(string share)
    {
        bool isReserved = _slots.TryReserve(share, 1);
        Interlocked.Add(ref _count, isReserved ? 1 : 0);
        return isReserved;
    }

    internal void Release(string share)
    {
        Interlocked.Decrement(ref _count);
        _slots.Release(share, 1);
    }
}
