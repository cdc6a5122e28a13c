using System.Runtime.InteropServices;

namespace Graft.Supervisor;

/// <summary>
/// A connection that keeps a database in WAL mode. While the connection is open, no process can switch to another
/// journal mode, and SQLite never deletes the WAL or the shared memory.
/// </summary>
/// <remarks>
/// POSIX locks belong to the process, and the kernel releases them when the process closes <i>any</i> descriptor of the
/// file. So nothing in this process may open the database's files and close them again while the application runs. The
/// one exception is <see cref="DatabaseFiles.Reopen"/>, which is protected by a separate lock.
/// </remarks>
internal sealed unsafe partial class WalModeConnection : IDisposable
{
    private const int Row = 100;
    private readonly string _path;
    private nint _connection;

    internal WalModeConnection(string path)
    {
        const int ReadWriteCreate = 6;
        _path = path;
        Check(Open(path, out _connection, ReadWriteCreate, 0));
        if (QueryScalar("PRAGMA journal_mode = WAL") != "wal")
        {
            throw new IOException(
                $"Could not switch {path} to WAL mode: {Marshal.PtrToStringUTF8(Message(_connection))}."
            );
        }

        QueryScalar("PRAGMA synchronous = OFF");
        PageSize = int.Parse(QueryScalar("PRAGMA page_size"), System.Globalization.CultureInfo.InvariantCulture);
        QueryScalar("PRAGMA wal_checkpoint(TRUNCATE)");
        QueryScalar("SELECT count(*) FROM sqlite_master");
    }

    internal int PageSize { get; }

    /// <summary>
    /// Closes the connection. If no other connection is open, SQLite checkpoints the WAL into the main file and deletes
    /// the WAL.
    /// </summary>
    public void Dispose()
    {
        _ = Close(_connection);
        _connection = 0;
    }

    private string QueryScalar(string sql)
    {
        Check(Prepare(_connection, sql, -1, out nint statement, 0));
        int result = Step(statement);
        string value = result == Row ? Marshal.PtrToStringUTF8(ColumnText(statement, 0)) ?? "" : "";
        Check(Complete(statement));
        return value;
    }

    private void Check(int result)
    {
        if (result != 0)
        {
            throw new IOException($"Could not open {_path}: {Marshal.PtrToStringUTF8(Message(_connection))}.");
        }
    }

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_open_v2", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial int Open(string path, out nint connection, int flags, nint system);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_close_v2")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial int Close(nint connection);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_errmsg")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial nint Message(nint connection);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_prepare_v2", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial int Prepare(nint connection, string sql, int length, out nint statement, nint rest);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_step")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial int Step(nint statement);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_column_text")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial nint ColumnText(nint statement, int column);

    [LibraryImport("e_sqlite3", EntryPoint = "sqlite3_finalize")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories)]
    private static partial int Complete(nint statement);
}
