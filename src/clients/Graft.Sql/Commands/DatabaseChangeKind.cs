namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="DatabaseChange"/>. The values are stored on disk.</summary>
internal enum DatabaseChangeKind : byte
{
    Open = 1,
    Resize = 2,
    Retire = 3,
    OpenForRestore = 4,
    EndRestore = 5,
    OpenForCopy = 6,

    /// <summary>Opens a copy to clients, and sets its size limit.</summary>
    EndCopy = 7,

    /// <summary>Retires a copy, unless <see cref="EndCopy"/> came first.</summary>
    AbandonCopy = 8,
}
