namespace Graft.Sqlite;

/// <summary>A file operation of SQLite that can fail.</summary>
internal enum VfsCall
{
    Open,
    Read,
    Write,
    Truncate,
    Flush,
}
