namespace Graft.Sqlite;

/// <summary>The kinds of access to a table. The values are stored in the log.</summary>
[Flags]
public enum TableAccess
{
    /// <summary>No access.</summary>
    None = 0,

    /// <summary>The table's rows may be read.</summary>
    Read = 1,

    /// <summary>
    /// Rows may be inserted, updated and deleted. A statement that examines existing rows to do so also needs read
    /// access.
    /// </summary>
    Write = 2,

    /// <summary>Both read and write access.</summary>
    Full = Read | Write,
}
