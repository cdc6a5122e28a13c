namespace Graft.Storage;

/// <summary>Identifies a file and its version. Values that the system doesn't provide are zero.</summary>
/// <param name="Device">The file system.</param>
/// <param name="Inode">The file's number within the file system.</param>
/// <param name="Bytes">The file's length.</param>
/// <param name="Modified">The modification time in nanoseconds, if requested.</param>
internal readonly record struct InodeStatus(long Device, long Inode, long Bytes, long Modified);
