using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// A private, writable view of the database as of one commit, on which an interactive transaction runs: an overlay on a
/// pinned version. The memory is freed once the fork is disposed and its connection is closed.
/// </summary>
/// <remarks>Use from one thread at a time, unless a member is documented as thread-safe.</remarks>
internal sealed class PageFork : IDisposable
{
    // The pages reach the overlay only when SQLite's own cache is full. Hundreds of forks may be open.
    private const int MemoryBytes = 256 << 10;

    private readonly DatabaseView _view;
    private readonly PageScratch _scratch;
#pragma warning disable CA2213 // Disposed by Suspend, which runs when the last connection is closed.
    private volatile IForkPin? _pin;
    private PageOverlay? _overlay;
#pragma warning restore CA2213
    private bool _wasModified;
    private int _isDisposed;

    /// <summary>Creates a fork that can't be read until <see cref="Begin"/>.</summary>
    /// <param name="files">Provides the engine, and the file system and budget for the files of sorts.</param>
    /// <param name="scratch">Stores the changes of a large transaction.</param>
    /// <param name="lifetime">The state shared by all forks of the generation.</param>
    /// <exception cref="SqliteException">The database has been closed.</exception>
    internal PageFork(ConnectionFactory files, PageScratch scratch, ForkLifetime lifetime)
    {
        (_scratch, Lifetime) = (scratch, lifetime);
        _view = new DatabaseView { IsLost = () => IsLost };
        Factory = files.Over(new PageVfs(files, _view, () => new RollbackJournal(scratch, MemoryBytes), Suspend));
        lifetime.OnForkCreated();
    }

    /// <summary>The fork's own connection factory, which holds the transaction's clock.</summary>
    internal ConnectionFactory Factory { get; }

    /// <summary>Whether the pages that the fork needs are gone, so that all reads fail. Thread-safe.</summary>
    internal bool IsLost => Volatile.Read(ref _isDisposed) != 0 || Lifetime.HasEnded || _pin is { IsCancelled: true };

    /// <summary>Whether the fork and its connection can be reset to a later commit.</summary>
    /// <remarks>
    /// A write to the overlay may have been a commit, after which SQLite could mistake its cached schema for the
    /// database's. A transaction that fits SQLite's cache rolls back without any write.
    /// </remarks>
    internal bool CanRenew => !IsLost && !_wasModified && _overlay is not { IsModified: true } && !Factory.SawFailure;

    internal ForkLifetime Lifetime { get; }

    /// <inheritdoc cref="PageForkStore.Shared"/>
    internal SharedPageBudget? Shared { private get; init; }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            Lifetime.OnForkDisposed();
            Factory.Dispose();
        }
    }

    /// <summary>Opens the fork's connection.</summary>
    /// <exception cref="SqliteException">The fork can't be read.</exception>
    internal SqliteConnection Open() => Factory.OpenWriter(PageVfs.Path);

    /// <summary>Stops retaining old pages until the fork is renewed. The connection must be idle until then.</summary>
    internal void Suspend()
    {
        _view.Hide();
        _wasModified |= _overlay is { IsModified: true };
        _overlay?.Dispose();
        _pin?.Dispose();
        (_overlay, _pin) = (null, null);
    }

    /// <summary>Points the fork to a version, and takes ownership of the pin even if this fails.</summary>
    /// <exception cref="InvalidOperationException">The connection is in a transaction.</exception>
    internal void Begin(IForkPin pin)
    {
        Suspend();
        _pin = pin;
        _overlay = new PageOverlay(pin.Pages, _scratch.Create, MemoryBytes, Shared);
        _view.Show(_overlay, _overlay, pin.Version);
    }
}
