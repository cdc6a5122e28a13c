namespace Graft.Cli;

/// <summary>Checks whether a node has enough free disk space.</summary>
internal static class DiskSpaceCheck
{
    // The log grows in segments, 16 MiB each by default, and a node that can't add one rejects writes.
    private const long FreeBytesMin = 1L << 30;

    /// <param name="free">The free space, in bytes.</param>
    /// <param name="database">
    /// The database size, in bytes. A snapshot and a restore each need this much space, and can run at the same time.
    /// </param>
    internal static CheckLevel LevelOf(long free, long database) =>
        free < FreeBytesMin ? CheckLevel.Fail
        : free < 2 * database ? CheckLevel.Warn
        : CheckLevel.Ok;
}
