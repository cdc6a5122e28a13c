using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The database of one read-only connection. Between transactions, the connection can be pointed to another version of
/// the pages without being reopened. Use from one thread at a time.
/// </summary>
/// <remarks>
/// All versions must belong to one generation. Unrelated files can have the same schema cookie, and the connection
/// would then keep the wrong schema.
/// </remarks>
internal sealed class ReaderPages : IDisposable
{
    // Only the structural check writes a journal, for changes to the schema table that it rolls back (PageCheck).
    private const int JournalMemoryBytes = 1 << 20;

    private readonly DatabaseView _view = new();
    private bool _isDisposed;

    /// <summary>Creates the VFS. Call <see cref="Show"/> before <see cref="Open"/>.</summary>
    /// <param name="files">Provides the engine, and the file system and budget for the files of sorts.</param>
    /// <exception cref="SqliteException">The database has been closed.</exception>
    internal ReaderPages(ConnectionFactory files)
    {
        var scratch = new PageScratch(files, new TemporaryBudget(long.MaxValue, space: null));
        Factory = files.Over(new PageVfs(files, _view, () => new RollbackJournal(scratch, JournalMemoryBytes)));
        Factory.Times = files.Times;
    }

    /// <summary>The connection's own factory.</summary>
    internal ConnectionFactory Factory { get; }

    /// <summary>
    /// The first exception of a source, such as for a cancelled pin or a wrong hash. SQLite ignores some read errors
    /// and may cache what it concluded, so check this after each query, and close the connection if it is set.
    /// </summary>
    internal Exception? Failure => _view.Failure;

    /// <summary>Frees the VFS once the connection is closed.</summary>
    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            Factory.Dispose();
        }
    }

    /// <summary>Sets the pages that the next transactions read.</summary>
    /// <param name="source">The pages, which must not change.</param>
    /// <param name="version">Identifies the contents. SQLite keeps its cache if this equals the previous value.</param>
    /// <exception cref="InvalidOperationException">The connection is in a transaction.</exception>
    internal void Show(IPageSource source, long version) => _view.Show(source, file: null, version);

    /// <inheritdoc cref="DatabaseView.Hide"/>
    internal void Hide() => _view.Hide();

    /// <summary>Opens the connection.</summary>
    /// <exception cref="SqliteException">The pages can't be read.</exception>
    internal SqliteConnection Open() => Factory.OpenReader(PageVfs.Path);
}
