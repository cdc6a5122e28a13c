using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The database of the executor's connection. Each commit writes the changed pages to an <see cref="IPageFile"/>, and
/// does no I/O of its own. Use from one thread at a time.
/// </summary>
/// <remarks>
/// The connection never validates its page cache. If the file changes in any other way, for example because a layer of
/// an overlay is discarded, close the connection and create a new instance.
/// </remarks>
internal sealed class WriterPages : IDisposable
{
    private readonly DatabaseView _view = new();
    private bool _isDisposed;

    /// <summary>Creates the VFS.</summary>
    /// <param name="files">Provides the engine, and the file system for the files of sorts.</param>
    /// <param name="file">The pages: an empty file, or one with a normalized header.</param>
    /// <param name="scratch">Stores the rollback journal of a large transaction.</param>
    /// <param name="journalBytes">The memory for each journal, in whole chunks; null for the default.</param>
    /// <exception cref="SqliteException">The database has been closed.</exception>
    internal WriterPages(ConnectionFactory files, IPageFile file, PageScratch scratch, int? journalBytes = null)
    {
        JournalMemoryBytes = journalBytes ?? 8 << 20;
        _view.Show(file, file, version: 0);
        Factory = files.Over(
            new PageVfs(files, _view, () => new RollbackJournal(scratch, JournalMemoryBytes))
            {
                CopyHashes = CopyHashes,
            }
        );
        Factory.Times = files.Times;
        Factory.Writer.IsDiskFull = files.Writer.IsDiskFull;

        // Nothing is in the log yet, so the request can be rejected instead of waiting for space.
        Factory.Writer.OnDiskFull = () =>
        {
            _view.RecordOutOfSpace();
            return false;
        };
    }

    /// <summary>The memory that each journal may use. It is kept until the connection closes.</summary>
    internal int JournalMemoryBytes { get; }

    /// <summary>The connection's own factory.</summary>
    internal ConnectionFactory Factory { get; }

    /// <summary>The hashes of the file that the last <c>VACUUM INTO</c> wrote.</summary>
    internal BlockHashes CopyHashes { get; } = new();

    /// <summary>
    /// The first exception of the file, or an <see cref="InvalidDataException"/> if SQLite wrote a header that fails
    /// <see cref="DatabaseHeader.Check"/>. Errors of other files set only <see cref="SqliteVfs.SawFailure"/>.
    /// </summary>
    internal Exception? Failure => _view.Failure;

    /// <summary>Whether the pages, the journal or a sort ran out of scratch space, which is not a fault.</summary>
    internal bool IsOutOfSpace => _view.IsOutOfSpace;

    /// <summary>Frees the VFS once the connection is closed.</summary>
    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            Factory.Dispose();
        }
    }

    /// <summary>
    /// Opens the connection. Closing it during a transaction rolls back, which may write to the file.
    /// </summary>
    /// <exception cref="SqliteException">The pages can't be read.</exception>
    internal SqliteConnection Open()
    {
        SqliteConnection connection = Factory.OpenWriter(PageVfs.Path);
        try
        {
            // With exclusive locking, SQLite keeps the journal open and doesn't rewrite page 1 in each commit. With the
            // limit, each transaction ends by truncating the journal (zeroJournalHdr in pager.c). Naming the database
            // leaves the default mode, which an unqualified PRAGMA locking_mode reports, at "normal".
            connection.Execute("PRAGMA main.locking_mode=EXCLUSIVE; PRAGMA main.journal_size_limit=0");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
