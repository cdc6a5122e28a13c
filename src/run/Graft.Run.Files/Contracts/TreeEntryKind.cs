namespace Graft.Run.Files;

/// <summary>The kind of a tree entry. The values are persisted.</summary>
internal enum TreeEntryKind : byte
{
    /// <summary>No entry.</summary>
    Free = 0,

    Directory = 1,

    /// <summary>An ordinary file.</summary>
    File = 2,

    /// <summary>A symbolic link, whose contents are its target.</summary>
    Link = 3,

    /// <summary>A SQLite database, which only transactions change.</summary>
    Database = 4,

    /// <summary>Staged blocks of a file that is not published yet. Has no path, so readers never see it.</summary>
    Upload = 5,

    /// <summary>The pages of a transaction that has not committed. Has no path, so readers never see it.</summary>
    Parts = 6,
}
