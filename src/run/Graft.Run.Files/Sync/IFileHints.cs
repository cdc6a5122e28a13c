namespace Graft.Run.Files;

/// <summary>Receives the file operations that the supervisor sees and inotify doesn't report. Thread-safe.</summary>
internal interface IFileHints
{
    /// <summary>Records a hint. Hints must be added in order, and before the barrier of any later commit.</summary>
    /// <param name="hint">The operation.</param>
    /// <param name="process">The calling process's ID or 0, unless <see cref="FileHint"/> names another value.</param>
    /// <param name="path">The file. Its bytes are retained. A path outside the directories is ignored.</param>
    void Add(FileHint hint, int process, TreePath path);

    /// <summary>Records a sync of the file with this inode number, under any name. Ordered like a hint.</summary>
    void AddSynced(ulong inode);
}
