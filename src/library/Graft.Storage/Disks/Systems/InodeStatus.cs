namespace Graft.Storage;

/// <summary>Identifies a file and its version. Values that the system doesn't provide are zero.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file's number within the file system.</param>
/// <param name="Bytes">The file's length.</param>
/// <param name="Modified">The modification time in a unit that depends on the system, if requested.</param>
internal readonly record struct InodeStatus(long Device, long Inode, long Bytes, long Modified)
{
#pragma warning disable RS0030 // This reads a real file's timestamp, not the clock.
    /// <summary>Returns the values that .NET provides on every system.</summary>
    internal static InodeStatus WithoutInode(string path) =>
        new FileInfo(path) is { Exists: true } file ? new(0, 0, file.Length, file.LastWriteTimeUtc.Ticks) : default;
#pragma warning restore RS0030

    internal bool IsSameFile(InodeStatus? other) => (Device, Inode) == (other?.Device, other?.Inode);
}
