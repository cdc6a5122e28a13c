using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Applies a named database's <c>max-size</c> to one writer connection (docs/internals/databases.md, "Size limit").
/// </summary>
internal sealed class SizeLimit(SqliteConnection connection, DatabaseState state)
{
    private const long PageBytes = FixedSettings.PageSize;
    private const long MarginPagesMin = (1 << 20) / PageBytes;

    // SQLite's maximum (https://sqlite.org/limits.html#max_page_count).
    private const long PagesMax = 0xFFFF_FFFE;

    private bool _isFileLimited;

    /// <summary>The state as the connection sees it, which may include uncommitted executions.</summary>
    internal DatabaseState State { get; private set; } = state;

    internal bool IsOn => State is { MaxBytes: > 0, IsRestoring: false };

    /// <summary>Returns null unless the connection's database is a named one.</summary>
    internal static SizeLimit? Of(SqliteConnection connection) =>
        ReadState(connection) is { } state ? new SizeLimit(connection, state) : null;

    internal static DatabaseState? ReadState(SqliteConnection connection) =>
        DatabaseState.Parse(
            connection.Scalar($"SELECT value FROM main._graft_setting WHERE name='{DatabaseState.RowName}'")
        );

    /// <summary>Returns the size of the pages in use, apart from those of unfinished uploads.</summary>
    internal static long ReadUsedBytes(SqliteConnection connection) =>
        ((Read(connection, "PRAGMA main.page_count") - Read(connection, "PRAGMA main.freelist_count")) * PageBytes)
        - ReadUploadedBytes(connection);

    /// <summary>Reads the state again, for a connection that has moved to a later version.</summary>
    internal void Reload() => State = ReadState(connection) ?? State;

    /// <summary>Makes a statement fail as soon as it grows the file well beyond the limit.</summary>
    /// <returns>The size of the unfinished uploads, which doesn't count.</returns>
    internal long LimitFile()
    {
        if (!IsOn)
        {
            Lift();
            return 0;
        }

        (long pages, long uploaded) = (State.MaxBytes / PageBytes, ReadUploadedBytes(connection));
        SetPagesMax(pages + Math.Max(pages / 10, MarginPagesMin) + (uploaded / PageBytes));
        _isFileLimited = true;
        return uploaded;
    }

    /// <summary>Lets Graft's own SQL grow the file.</summary>
    internal void Lift()
    {
        if (_isFileLimited)
        {
            SetPagesMax(PagesMax);
            _isFileLimited = false;
        }
    }

    private static long ReadUploadedBytes(SqliteConnection connection) =>
        Read(connection, "SELECT sum(length(bytes)) FROM main._graft_load");

    private static long Read(SqliteConnection connection, string sql) =>
        long.Parse(connection.Scalar(sql) ?? "0", CultureInfo.InvariantCulture);

    private void SetPagesMax(long pages) =>
        connection.Execute(
            string.Create(CultureInfo.InvariantCulture, $"PRAGMA main.max_page_count={Math.Min(pages, PagesMax)}")
        );
}
