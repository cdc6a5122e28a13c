namespace Graft.Run.Supervisor;

/// <summary>
/// Shows whether the application still has a file open, without scanning its processes. The mark is an open file
/// description lock (fcntl(2)), which lasts until the last descriptor is closed, including those of forked children.
/// </summary>
/// <remarks>Use this only for a file that SQLite itself doesn't lock.</remarks>
internal static class OpenMark
{
    /// <summary>Marks a descriptor that is about to be passed to the application.</summary>
    internal static void Set(int descriptor) => _ = new FileLock { Kind = LockKind.Read }.TrySet(descriptor);

    /// <summary>Returns whether any other descriptor of the same file is marked.</summary>
    internal static bool IsSet(int descriptor) =>
        new FileLock { Kind = LockKind.Write }
            .Test(descriptor)
            .Kind != LockKind.None;
}
