using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The database as the only file in a page store.</summary>
internal static class StoredFile
{
    internal const int Id = 0;

    /// <summary>Pins the newest version for a reader, which reports failures as SQLite errors.</summary>
    /// <exception cref="SqliteException">The store has failed or is closed.</exception>
    internal static PagePin Pin(PageStore store, PinKind kind)
    {
        try
        {
            return store.Pin(kind);
        }
        catch (Exception exception) when (exception is PageStoreException or ObjectDisposedException)
        {
            throw Unreadable(exception);
        }
    }

    /// <summary>Returns the database's pages in a pinned version.</summary>
    internal static FileVersion Of(in PagePin pin) => pin.Version.File(Id);

    /// <summary>Describes the exception behind a failed read, of which SQLite knows only an error code.</summary>
    internal static SqliteException Unreadable(Exception cause) =>
        cause switch
        {
            PinCanceledException => new(ResultCode.Interrupt, QueryErrors.OldVersion, cause),
            ObjectDisposedException => new(ResultCode.CannotOpen, "the database has been closed", cause),
            _ => new(ResultCode.InputOutputRead, $"disk I/O error: {cause.Message}", cause),
        };
}
