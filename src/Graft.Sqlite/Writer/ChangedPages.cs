namespace Graft.Sqlite;

/// <summary>
/// How many changed pages a writer keeps in memory before SQLite writes some into the WAL. A large statement that comes
/// back to its pages in another order, as one that deletes rows does in an index, would write each of them many times.
/// </summary>
/// <remarks>
/// The cache of <see cref="FixedSettings.Pragmas"/> has 16 MiB, and grows beyond only with changed pages
/// (<c>sqlite3PcacheFetchStress</c> in SQLite's pcache.c). The commit makes it as small as before. No result depends on
/// when a page is written, so each node may have its own limit.
/// </remarks>
internal sealed class ChangedPages : IDisposable
{
    /// <summary>What all writers of a process have together, if 16 MiB for each aren't more.</summary>
    internal const long BytesMax = 256L << 20;

    /// <summary>What one of them has at most.</summary>
    internal const long WriterBytesMax = 128L << 20;

    private static int _writers;

    private int _pages;
    private bool _isOver;

    /// <summary>There's one writer more.</summary>
    internal ChangedPages() => Interlocked.Increment(ref _writers);

    /// <summary>
    /// How many pages each of so many writers may keep. Never none: SQLite would take that for no limit.
    /// </summary>
    internal static int ShareOf(int writers) =>
        (int)Math.Max(1, Math.Min(WriterBytesMax, BytesMax / Math.Max(1, writers)) / FixedSettings.PageSize);

    /// <summary>Has a connection keep no more than so many.</summary>
    /// <remarks>
    /// SQLite also takes the number's lowest byte for ON or OFF (<c>PragTyp_CACHE_SPILL</c> in its pragma.c). With OFF
    /// it would keep all pages.
    /// </remarks>
    internal static void Limit(SqliteConnection connection, int pages) =>
        connection.Execute($"PRAGMA cache_spill={pages}; PRAGMA cache_spill=ON");

    /// <summary>Tells SQLite, if the number has changed. Between two transactions.</summary>
    internal void Follow(SqliteConnection connection)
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
        if (!_isOver)
        {
            _isOver = true;
            Interlocked.Decrement(ref _writers);
        }
    }
}
