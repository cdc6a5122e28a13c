using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The version of the page store that one read-only connection sees. Use from one thread at a time.
/// </summary>
/// <remarks>
/// The pin moves only within one generation. Two database files can have the same schema cookie, so a connection that
/// moved to another file could read it with the wrong schema.
/// </remarks>
internal sealed class ReaderPin : IDisposable
{
    private readonly PageStore _store;
    private readonly PinKind _kind;
    private PagePin? _pin;

    /// <summary>Pins the newest version.</summary>
    /// <param name="store">The store.</param>
    /// <param name="files">Supplies the engine and the temporary files.</param>
    /// <param name="kind">Whether the store may cancel the pin.</param>
    /// <exception cref="SqliteException">The store has failed, or the database has been closed.</exception>
    internal ReaderPin(PageStore store, ConnectionFactory files, PinKind kind)
    {
        (_store, _kind, Pages) = (store, kind, new ReaderPages(files));
        try
        {
            PagePin pin = StoredFile.Pin(store, kind);
            Generation = StoredFile.Of(pin).Generation;
            Show(pin);
        }
        catch
        {
            Pages.Dispose();
            throw;
        }
    }

    /// <summary>Opens the connection.</summary>
    internal ReaderPages Pages { get; }

    /// <summary>The number of the file's generation. A replacement has a higher number.</summary>
    internal ulong Generation { get; }

    /// <summary>The pinned version.</summary>
    internal PageVersion Version => _pin?.Version ?? throw new InvalidOperationException("No version is pinned.");

    public void Dispose()
    {
        Release();
        Pages.Dispose();
    }

    /// <summary>Pins the newest version, unless a version is already pinned.</summary>
    /// <returns>False if the newest version belongs to another generation.</returns>
    /// <exception cref="SqliteException">The store has failed or is closed.</exception>
    internal bool TryAcquire()
    {
        if (_pin is null)
        {
            PagePin pin = StoredFile.Pin(_store, _kind);
            if (StoredFile.Of(pin).Generation != Generation)
            {
                pin.Dispose();
                return false;
            }

            Show(pin);
        }

        return true;
    }

    /// <summary>Releases the version. The connection must have no open transaction.</summary>
    internal void Release()
    {
        if (_pin is { } pin)
        {
            _pin = null;
            Pages.Hide();
            pin.Dispose();
        }
    }

    /// <summary>Throws if a page could not be read, even if SQLite ignored the error.</summary>
    /// <exception cref="SqliteException">A read has failed, and the connection must not be used again.</exception>
    internal void ThrowIfFailed()
    {
        if (Pages.Failure is { } cause)
        {
            throw StoredFile.Unreadable(cause);
        }
    }

    private void Show(PagePin pin)
    {
        _pin = pin;
        FileVersion file = StoredFile.Of(pin);
        Pages.Show(file, file.ChangedAt);
    }
}
