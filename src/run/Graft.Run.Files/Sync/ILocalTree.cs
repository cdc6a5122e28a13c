namespace Graft.Run.Files;

/// <summary>The replicated directories on this machine: Linux, or the simulator's model. Thread-safe.</summary>
/// <remarks>
/// No method follows a symbolic link below a root. Failures throw an <see cref="IOException"/> that names the file.
/// </remarks>
internal interface ILocalTree
{
    /// <summary>Whether this process may give files to other users.</summary>
    bool CanSetOwner { get; }

    /// <summary>Returns the path on this machine, for messages.</summary>
    string Describe(TreePath path);

    LocalStatus Stat(TreePath path);

    /// <summary>Returns the names in a directory, or null if the path isn't a directory.</summary>
    IReadOnlyList<byte[]>? List(TreePath directory);

    /// <summary>Returns the target of a symbolic link, or null if the path isn't one.</summary>
    byte[]? ReadLink(TreePath path);

    /// <summary>Opens a regular file, or returns null if the path isn't one.</summary>
    ILocalFile? Open(TreePath path, bool isWritable);

    /// <summary>Creates an empty file that only its owner can access. The path must not exist.</summary>
    ILocalFile Create(TreePath path);

    void CreateDirectory(TreePath path);

    void CreateLink(TreePath path, ReadOnlySpan<byte> target);

    /// <summary>Sets the attributes that this process is permitted to set.</summary>
    void SetAttributes(TreePath path, EntryAttributes attributes);

    void Rename(TreePath from, TreePath to);

    /// <summary>Deletes anything but a directory that has entries, which is left in place.</summary>
    void Delete(TreePath path);

    /// <summary>Moves a file or directory out of the roots, to a place where the operator can find it.</summary>
    /// <param name="path">The file or directory.</param>
    /// <param name="isUnconfirmed">Whether an interrupted run wrote the file, so that no alert is needed.</param>
    void SetAside(TreePath path, bool isUnconfirmed);

    /// <summary>Returns whether the root's path no longer leads to the directory that was opened.</summary>
    bool IsReplaced(TreePath root);

    IFileWatcher CreateWatcher();

    /// <summary>Lists the files that any process can write to, by the inode numbers that they have in a root.</summary>
    IEnumerable<ulong> ListWritten(TreePath root);

    /// <summary>Returns whether a file is readable, and a process has one of SQLite's locks on it.</summary>
    bool IsLocked(TreePath database);

    /// <summary>Returns whether a directory is a node's data directory, or a copy of one.</summary>
    /// <param name="directory">The directory. The result is false if it is unreadable.</param>
    /// <param name="isRunning">Whether a node has locked the directory.</param>
    bool IsDataDirectory(TreePath directory, out bool isRunning);
}

/// <summary>An open regular file.</summary>
internal interface ILocalFile : IDisposable
{
    LocalStatus Stat();

    /// <summary>Fills the buffer unless the file ends first, and returns the number of bytes read.</summary>
    int Read(long offset, Span<byte> to);

    /// <summary>Returns the first offset from the given one that may not be in a hole, or else the maximum.</summary>
    long FindData(long offset);

    /// <summary>Returns the end of the data at an offset, or the maximum if that is unknown.</summary>
    long FindHole(long offset);

    void Write(long offset, ReadOnlySpan<byte> bytes);

    void SetLength(long length);
}
