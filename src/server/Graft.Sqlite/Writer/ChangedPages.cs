namespace Graft.Sqlite;

/// <summary>
/// Limits how many dirty pages a writer keeps in memory before SQLite spills some to the WAL. With a low limit, a large
/// statement that revisits pages out of order, as a DELETE does in an index, would write each page many times.
/// </summary>
/// <remarks>
/// The cache set by <see cref="FixedSettings.Pragmas"/> is 16 MiB, and grows beyond that only for dirty pages
/// (<c>sqlite3PcacheFetchStress</c> in SQLite's pcache.c). The cache shrinks again at commit. No result depends on when
/// a page is written, so the limit may differ between nodes. Only statement replication creates this object.
/// </remarks>
internal sealed class ChangedPages : IDisposable
{
    /// <summary>The limit for all writers in the process combined, unless their 16 MiB caches add up to more.</summary>
    internal const long BytesMax = 256L << 20;

    /// <summary>The limit for one writer.</summary>
    internal const long WriterBytesMax = 128L << 20;

    private static int _writers;

    private int _pages;
    private bool _isDisposed;

    /// <summary>Registers a writer.</summary>
    internal ChangedPages() => Interlocked.Increment(ref _writers);

    /// <summary>
    /// Returns each writer's page limit for the given number of writers. It is never zero, which SQLite would treat as
    /// no limit.
    /// </summary>
    internal static int ShareOf(int writers) =>
        (int)Math.Max(1, Math.Min(WriterBytesMax, BytesMax / Math.Max(1, writers)) / FixedSettings.PageSize);

    /// <summary>Sets a connection's limit on dirty pages.</summary>
    /// <remarks>
    /// SQLite also interprets the number's lowest byte as ON or OFF (<c>PragTyp_CACHE_SPILL</c> in pragma.c), and OFF
    /// would keep all dirty pages in memory. So spilling is turned on again afterwards.
    /// </remarks>
    internal static void Limit(SqliteConnection connection, int pages) =>
        connection.Execute($"PRAGMA cache_spill={pages}; PRAGMA cache_spill=ON");

    /// <summary>Updates the connection's limit if this writer's share has changed. Call between transactions.</summary>
    internal void UpdateLimit(SqliteConnection connection)
    {
        int pages = ShareOf(Volatile.Read(ref _writers));
        if (pages != _pages)
        {
            Limit(connection, pages);
            _pages = pages;
        }
    }

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            Interlocked.Decrement(ref _writers);
        }
    }
}
