namespace Graft.Run.Files;

/// <summary>The metadata of a local file, as <c>statx</c> returns it. The default value means a missing file.</summary>
/// <param name="Kind">The file type.</param>
/// <param name="Inode">The inode number.</param>
/// <param name="Size">The length in bytes.</param>
/// <param name="Attributes">The mode, owner and modification time.</param>
/// <param name="ChangedNs">The status change time (ctime), which an application can't set.</param>
/// <param name="Links">The number of hard links.</param>
internal readonly record struct LocalStatus(
    LocalKind Kind,
    ulong Inode,
    long Size,
    EntryAttributes Attributes,
    long ChangedNs,
    ulong Links
)
{
    /// <summary>The inode's birth time, or 0 if the file system doesn't record it.</summary>
    internal long CreatedNs { get; init; }
}

internal enum LocalKind : byte
{
    Missing,
    Directory,
    File,
    Link,

    /// <summary>A socket, FIFO or device, which isn't replicated.</summary>
    Special,
}
