namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="DatabaseChange"/>. The values are stored on disk.</summary>
internal enum DatabaseChangeKind : byte
{
    Open = 1,
    Resize = 2,
    Retire = 3,
    OpenForRestore = 4,
    EndRestore = 5,
}
