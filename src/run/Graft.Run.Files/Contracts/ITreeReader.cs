namespace Graft.Run.Files;

/// <summary>Reads this node's replica of the tree. Thread-safe.</summary>
internal interface ITreeReader
{
    /// <summary>Whether a restore of the tree has begun and not finished, or is awaited after a wipe.</summary>
    bool IsRestoring { get; }

    /// <summary>
    /// The log time at which the tree first had a root and no unfinished import or restore, or null if it hasn't yet.
    /// </summary>
    DateTimeOffset? CompleteSince { get; }

    /// <summary>A log index that this replica has applied, and that no entry's version exceeds.</summary>
    ulong LastIndex { get; }

    /// <summary>The number of directories, files, links and databases, including the trash.</summary>
    int EntryCount { get; }

    /// <summary>The number of databases, including the trash.</summary>
    int DatabaseCount { get; }

    /// <summary>The total size of all entries in bytes, including the trash.</summary>
    long TotalBytes { get; }

    /// <summary>The sum of <see cref="TreeEntry.StoredBytes"/>, including the trash.</summary>
    long StoredBytes { get; }

    /// <summary>The size of <see cref="TreePath.Trash"/>.</summary>
    TreeSize TrashSize { get; }

    /// <summary>The earliest <see cref="TrashFolder.Time"/>, or null if the trash has no folder.</summary>
    DateTimeOffset? OldestDeletion { get; }

    /// <summary>Returns the size of an entry and everything inside it, which is zero if the path is missing.</summary>
    TreeSize Measure(TreePath path);

    /// <summary>Looks up an entry. The empty path has none.</summary>
    bool TryFind(TreePath path, out TreeEntry entry);

    /// <summary>Returns the path of the entry with an ID, or null unless that entry has the given version.</summary>
    /// <remarks>The path may be in <see cref="TreePath.Trash"/>.</remarks>
    TreePath? FindPath(int id, ulong version);

    /// <summary>
    /// Lists a directory in the byte order of its names, or the roots for the empty path. Other paths have no entries.
    /// The roots don't include <see cref="TreePath.Trash"/>.
    /// </summary>
    IReadOnlyList<(byte[] Name, TreeEntry Entry)> List(TreePath directory);

    /// <summary>Lists the paths of the databases in the roots or else in the trash, in byte order.</summary>
    IReadOnlyList<TreePath> ListDatabases(bool inTrash = false);

    /// <summary>
    /// Lists the entries that were created, published, moved or given new attributes, with parents before their
    /// children. A moved directory reports everything inside it. A deletion, and the source of a move, report the
    /// parent, which is the empty path for a root. Transactions on an existing database report nothing.
    /// </summary>
    /// <param name="version">
    /// Zero to list everything, or the <paramref name="newest"/> of an earlier call in this process. Not an entry's
    /// version.
    /// </param>
    /// <param name="newest">The value to pass to the next call.</param>
    IReadOnlyList<TreePath> ChangedSince(ulong version, out ulong newest);

    /// <summary>
    /// Opens the contents of a file, link or database, which later changes don't affect. Dispose the result soon,
    /// because it keeps the store from freeing disk space.
    /// </summary>
    /// <returns>Null if the path is missing or is a directory.</returns>
    ITreeContent? Open(TreePath path);
}
