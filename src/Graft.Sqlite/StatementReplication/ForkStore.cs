using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Creates forks of a database that is open for writing.</summary>
/// <remarks>See docs/internals/statement-replication.md, <i>Forks</i>.</remarks>
internal sealed class ForkStore : IDisposable
{
    private const int SavedChunksInMemory = 64;
    private const long DefaultBytesMax = 1L << 30;
    private const long ResultBytesMax = 4L << 30;

    private static long _temporary;

    private readonly string _path;
    private readonly TemporaryBudget _writeBudget;
    private readonly TemporaryBudget _resultBudget;
    private readonly CopyOnWritePageSaver _pageSaver;
    private readonly SharedReads _database;
    private readonly SharedReads _wal;
    private int _count;

    // Reference count: this object, plus each fork whose memory is not yet freed.
    private int _refCount = 1;
    private int _disposed;

    /// <summary>Creates the store without opening any file.</summary>
    /// <param name="connections">The writer's connection factory.</param>
    /// <param name="path">The database's path.</param>
    /// <param name="bytesMax">The disk limit for saved pages, and separately for the forks' own writes.</param>
    /// <param name="space">The disk's free space; null if it is not monitored.</param>
    internal unsafe ForkStore(
        ConnectionFactory connections,
        string path,
        long bytesMax = DefaultBytesMax,
        DiskSpace? space = null
    )
    {
        connections.Retain(path);
        (Connections, _path) = (connections, path);
        _writeBudget = new TemporaryBudget(bytesMax, space);
        _resultBudget = new TemporaryBudget(ResultBytesMax, space);
        var savedPagesBudget = new TemporaryBudget(bytesMax, space);
        _pageSaver = new CopyOnWritePageSaver(connections.Writer, () =>
            new ScratchBytes(NewFile, SavedChunksInMemory, savedPagesBudget)
        );
        _database = new SharedReads(connections.Files, path, SqliteVfs.MainDatabase);
        _wal = new SharedReads(connections.Files, path + "-wal", SqliteVfs.Wal);
    }

    /// <summary>The size of the pages saved for forks, in bytes. Thread-safe.</summary>
    internal long SavedBytes => _pageSaver.SavedBytes;

    /// <summary>The number of forks, including lost ones. Thread-safe.</summary>
    internal int Count => Volatile.Read(ref _count);

    /// <summary>Whether the store is disposed, so that no fork can read. Thread-safe.</summary>
    internal bool IsDisposed => Volatile.Read(ref _disposed) != 0;

    /// <summary>The writer's connection factory.</summary>
    internal ConnectionFactory Connections { get; }

    /// <summary>Closes the store, after which forks can no longer read. Thread-safe.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _pageSaver.LoseAll();
            Release();
        }
    }

    /// <summary>Forks the last commit, which takes a few microseconds. Call in a job of the writer.</summary>
    /// <param name="writer">The writer connection, with no open transaction.</param>
    /// <exception cref="SqliteException">The database is not open.</exception>
    /// <exception cref="InvalidOperationException">A transaction is open.</exception>
    internal Fork Take(SqliteConnection writer)
    {
        Interlocked.Increment(ref _refCount);
        Interlocked.Increment(ref _count);
        var fork = new Fork(this);
        try
        {
            Begin(fork, writer);
            return fork;
        }
        catch
        {
            fork.Dispose();
            throw;
        }
    }

    /// <summary>Starts a fork at the last commit.</summary>
    /// <inheritdoc cref="Take" path="/exception"/>
    internal void Begin(Fork fork, SqliteConnection writer)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        if (!writer.IsAutocommit)
        {
            throw new InvalidOperationException("A fork can't be created while the writer has an open transaction.");
        }

        _pageSaver.Remove(fork);
        _pageSaver.Add(fork);
    }

    /// <summary>Stops retaining pages for a fork until the next <see cref="Begin"/>. Thread-safe.</summary>
    internal void Suspend(Fork fork) => _pageSaver.Remove(fork);

    /// <summary>Unregisters a disposed fork. Thread-safe.</summary>
    internal void Remove(Fork fork)
    {
        _pageSaver.Remove(fork);
        Interlocked.Decrement(ref _count);
    }

    /// <summary>
    /// Releases a reference, for example once a fork's memory is freed and no read is in progress. Thread-safe.
    /// </summary>
    internal void Release()
    {
        if (Interlocked.Decrement(ref _refCount) == 0)
        {
            _database.Dispose();
            _wal.Dispose();
            Connections.Release();
        }
    }

    /// <summary>Creates the storage for a fork's writes.</summary>
    internal ScratchBytes NewScratch(int chunksInMemory) => new(NewFile, chunksInMemory, _writeBudget);

    /// <summary>
    /// Creates spill storage for a result that the client reads slowly, charged to the current thread's principal.
    /// Thread-safe.
    /// </summary>
    /// <returns>Null if the database has been closed.</returns>
    internal ScratchBytes? NewAnswer()
    {
        int count;
        do
        {
            count = Volatile.Read(ref _refCount);
            if (count == 0)
            {
                return null;
            }
        } while (Interlocked.CompareExchange(ref _refCount, count + 1, count) != count);
        return new ScratchBytes(NewFile, 0, _resultBudget, TemporaryBudget.Current, Release);
    }

    /// <summary>Reads part of a page as it was in the database file at the given time. Thread-safe.</summary>
    /// <param name="page">The one-based page number.</param>
    /// <param name="time">The store's logical time.</param>
    /// <param name="bytes">The destination buffer.</param>
    /// <param name="start">The offset within the page.</param>
    /// <returns>The SQLite result code.</returns>
    internal int ReadPage(uint page, long time, Span<byte> bytes, int start)
    {
        int code = _database.Read(bytes, ((page - 1L) * FixedSettings.PageSize) + start);

        // A page is always saved before being overwritten. So if no saved version exists by now, the read above was
        // consistent.
        long slot = Planted.ForkSeesLaterCommits ? -1 : _pageSaver.Find(page, time);
        return slot < 0 ? code : _pageSaver.Read(bytes, slot, start);
    }

    /// <summary>Reads part of the WAL that a fork started with. Thread-safe.</summary>
    /// <param name="fork">The fork.</param>
    /// <param name="bytes">The destination buffer.</param>
    /// <param name="offset">The offset in the WAL.</param>
    /// <param name="remains">
    /// The retained frames if the WAL has been reset, in which case the bytes read are invalid.
    /// </param>
    /// <returns>The SQLite result code.</returns>
    internal int ReadWal(Fork fork, Span<byte> bytes, long offset, out RetainedWalFrames? remains)
    {
        remains = _pageSaver.RemainsOf(fork);
        int code = remains is null ? _wal.Read(bytes, offset) : ResultCode.Ok;
        remains ??= _pageSaver.RemainsOf(fork);
        return code;
    }

    /// <inheritdoc cref="SavedPages.Read"/>
    internal int ReadSaved(long slot, Span<byte> bytes, int start) => _pageSaver.Read(bytes, slot, start);

    // Generations deletes leftover files with this suffix at startup.
    private unsafe VfsFile? NewFile() =>
        VfsFile.MakeTemporary(
            Connections.Files,
            string.Create(CultureInfo.InvariantCulture, $"{_path}-fork-{Interlocked.Increment(ref _temporary)}.tmp")
        );
}
