namespace Graft.Sqlite;

/// <summary>How an execution changes the database file. The values are stored in the log.</summary>
internal enum PageChange : byte
{
    /// <summary>The file is unchanged.</summary>
    None = 0,

    /// <summary>Byte ranges of some pages change.</summary>
    Delta = 1,

    /// <summary>Another file replaces the whole database.</summary>
    Replacement = 2,
}
