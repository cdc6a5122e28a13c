namespace Graft.Run.Files;

/// <summary>A queue of changes to watched directories, with the semantics of inotify(7). Not thread-safe.</summary>
internal interface IFileWatcher : IDisposable
{
    /// <summary>The result of <see cref="Watch(TreePath)"/> if the path isn't a directory.</summary>
    const int Missing = -1;

    /// <summary>The result of adding a watch if the limit on watches has been reached.</summary>
    const int LimitReached = -2;

    /// <summary>Watches a directory, and returns the watch's number. A directory keeps its number when moved.</summary>
    int Watch(TreePath directory);

    /// <summary>Watches a file under all of its names. Its events have an empty name.</summary>
    int Watch(ILocalFile file);

    void Unwatch(int watch);

    /// <summary>Returns whether something is mounted at a path, as of the last <see cref="Drain"/>.</summary>
    bool IsMountPoint(TreePath path);

    /// <summary>Appends the events of all file operations that have returned.</summary>
    void Drain(List<FileEvent> events);
}

/// <summary>A change in a watched directory.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Watch">
/// The directory's watch, or <see cref="IFileWatcher.Missing"/> if the name is a whole path in the tree.
/// </param>
/// <param name="Name">The name in the directory, or empty for the directory itself.</param>
/// <param name="IsDirectory">Whether the name refers to a directory.</param>
/// <param name="Cookie">The same number for both halves of a rename.</param>
internal readonly record struct FileEvent(FileEventKind Kind, int Watch, byte[] Name, bool IsDirectory, uint Cookie);

internal enum FileEventKind : byte
{
    Created,
    Modified,

    /// <summary>The last reference to a writable descriptor was closed.</summary>
    Closed,
    AttributesChanged,
    Deleted,
    MovedFrom,
    MovedTo,
    WatchRemoved,
    Mounted,
    Unmounted,

    /// <summary>The queue was full, and events were lost.</summary>
    Overflow,
}
