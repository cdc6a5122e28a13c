namespace Graft.Storage;

/// <summary>The free space and the size of a file system.</summary>
internal readonly record struct DiskCapacity(long FreeBytes, long TotalBytes)
{
    /// <summary>A disk that can't be measured. It is assumed to have space until a write fails.</summary>
    internal static DiskCapacity Unknown => new(long.MaxValue, long.MaxValue);
}
