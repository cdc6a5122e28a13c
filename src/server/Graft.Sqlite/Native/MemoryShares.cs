namespace Graft.Sqlite;

/// <summary>Divides a node's memory budget among its uses (docs/internals/memory-budget.md).</summary>
/// <param name="Total">The budget in bytes.</param>
internal readonly record struct MemoryShares(long Total)
{
    /// <summary>The smallest budget in which a node works.</summary>
    internal const long TotalMin = 512L << 20;

    // Code, thread stacks, the runtime's own data, and memory that the C library retains.
    private const long RuntimeBytes = 160L << 20;

    private const long LargestRequestBytes = 96L << 20;

    // What each named database may use beside the shared limits, at its peak, with the other shares in proportion.
    private const long DatabaseBytes = (1536L << 20) / 800;

    /// <summary>SQLite's allocations for all queries, transactions and uncommitted writes.</summary>
    internal long Sqlite => (Total - RuntimeBytes) / 3;

    /// <summary>The page cache of a reader, which is part of <see cref="Sqlite"/> and also limits each sort.</summary>
    internal long ReaderCache => Part(256, mebibytesMax: 16);

    /// <summary>The managed heap. The following shares are parts of it.</summary>
    internal long Heap => 2 * Sqlite;

    /// <summary>Each of HTTP request bodies, HTTP responses, and the statements of open transactions.</summary>
    internal long Requests => Math.Max(LargestRequestBytes, Part(8, mebibytesMax: 256));

    /// <summary>The copies that HTTP requests are about to make of their bodies.</summary>
    internal long Copies => Heap / 5;

    /// <summary>The received Raft messages that wait for their group's turn.</summary>
    internal long Received => Part(32, mebibytesMax: 256);

    /// <summary>The native protocol's calls.</summary>
    internal long Messages => Part(16, mebibytesMax: 256);

    /// <summary>Each of the log entries and the leader's uncommitted pages. The rest is kept on disk.</summary>
    internal long Buffers => Part(32, mebibytesMax: 128);

    /// <summary>The entries that wait to be sent to all peers together.</summary>
    internal long SendQueues => Part(32, mebibytesMax: 256);

    /// <summary>The large buffers that are kept for reuse.</summary>
    internal long PooledBuffers => Part(32, mebibytesMax: 128);

    /// <summary>The page cache that the named databases share.</summary>
    internal long PageCache => Part(32, mebibytesMax: 64);

    /// <summary>The rollback journal of a named database. Every database may have an open transaction.</summary>
    internal int NamedJournal => (int)Math.Clamp(Total >> 30, 1, 4) * (64 << 10);

    /// <summary>The number of connections that the named databases keep open for reuse.</summary>
    internal int IdleConnections => (int)Math.Min(Total / (4 << 20), 2048);

    /// <summary>The number of named databases that fit: 200 in the smallest budget, and 1,000 in 2 GiB.</summary>
    internal int Databases => (int)Math.Clamp(200 + ((Total - TotalMin) / DatabaseBytes), 200, int.MaxValue);

    /// <summary>Returns the smallest budget for a number of named databases.</summary>
    internal static long TotalFor(int databases) => TotalMin + (Math.Max(0, databases - 200) * DatabaseBytes);

    /// <summary>Returns the shares of a budget. Without a budget, each share has its maximum.</summary>
    internal static MemoryShares Of(long? total) => new(total ?? long.MaxValue);

    private long Part(int divisor, long mebibytesMax) => Math.Min(Total / divisor, mebibytesMax << 20);
}
