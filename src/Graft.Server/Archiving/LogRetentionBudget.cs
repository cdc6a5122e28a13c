namespace Graft.Server;

/// <summary>Decides whether the log may retain entries for the archive or is using too much disk space.</summary>
internal static class LogRetentionBudget
{
    private const long LogBytesMax = 4L << 30;
    private const int FreePart = 4;

    /// <param name="logBytes">The size of the log.</param>
    /// <param name="freeBytes">The free disk space.</param>
    internal static bool IsExceeded(long logBytes, long freeBytes) =>
        logBytes > Math.Min(LogBytesMax, freeBytes / FreePart);

    /// <summary>Whether the log in the given data directory exceeds the disk budget.</summary>
    internal static bool IsExceeded(string directory)
    {
        try
        {
            var log = new DirectoryInfo(Path.Combine(directory, "log"));
            long bytes = log.Exists ? log.EnumerateFiles().Sum(static file => file.Exists ? file.Length : 0) : 0;
            string full = Path.GetFullPath(directory);
            var disk = new DriveInfo(OperatingSystem.IsWindows() ? Path.GetPathRoot(full)! : full);
            return IsExceeded(bytes, disk.AvailableFreeSpace);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
