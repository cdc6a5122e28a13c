namespace Graft.Storage;

/// <summary>The free space and the size of a file system.</summary>
internal readonly record struct DiskCapacity(long FreeBytes, long TotalBytes)
{
    /// <summary>A disk that can't be measured. It is assumed to have space until a write fails.</summary>
    internal static DiskCapacity Unknown => new(long.MaxValue, long.MaxValue);

    /// <summary>Returns a directory's file system. Except on Windows, DriveInfo accepts any path on it.</summary>
    internal static DriveInfo DriveOf(string fullPath) =>
        new(OperatingSystem.IsWindows() ? Path.GetPathRoot(fullPath)! : fullPath);

    /// <summary>
    /// Measures the file system that holds a directory, or that will hold it once it is created. A file system that
    /// reports no size counts as unknown.
    /// </summary>
    internal static DiskCapacity Of(string fullPath)
    {
        try
        {
            DriveInfo drive = DriveOf(fullPath);
            return drive.TotalSize is > 0 and var total ? new(drive.AvailableFreeSpace, total) : Unknown;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return !Directory.Exists(fullPath) && Path.GetDirectoryName(fullPath) is { Length: > 0 } parent
                ? Of(parent)
                : Unknown;
        }
    }
}
