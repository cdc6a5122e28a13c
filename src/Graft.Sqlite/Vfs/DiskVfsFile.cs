using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>One connection's handle to a file of a <see cref="DiskVfs"/>.</summary>
internal sealed class DiskVfsFile(DiskVfs vfs, IDiskFile file, SharedFile shared)
{
    internal DiskVfs Vfs => vfs;

    internal IDiskFile File => file;

    /// <summary>The state shared with other connections to the same file.</summary>
    internal SharedFile Shared => shared;

    /// <summary>
    /// Whether this is a journal whose directory entry may not be durable yet, so that its first fsync also syncs the
    /// directory.
    /// </summary>
    internal bool SyncsDirectory { get; set; }
}
