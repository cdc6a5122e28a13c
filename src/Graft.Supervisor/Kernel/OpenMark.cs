namespace Graft.Supervisor;

/// <summary>
/// Shows whether the application still has a file open, without scanning its processes. The mark is an open file
/// description lock (fcntl(2)), which lasts until the last descriptor is closed, including those of forked children.
/// </summary>
/// <remarks>Use this only for a file that SQLite itself doesn't lock.</remarks>
internal static unsafe class OpenMark
{
    private const int GetLock = 36;
    private const int SetLock = 37;

    /// <summary>Marks a descriptor that is about to be passed to the application.</summary>
    internal static void Set(int descriptor) => Call(descriptor, SetLock, LockKind.Read);

    /// <summary>Returns whether any other descriptor of the same file is marked.</summary>
    internal static bool IsSet(int descriptor) => Call(descriptor, GetLock, LockKind.Write) != LockKind.None;

    // A struct flock that is zero apart from its first field covers the whole file.
    private static LockKind Call(int descriptor, int command, LockKind kind)
    {
        long* range = stackalloc long[] { (long)kind, 0, 0, 0 };
        return Linux.Call(SystemCall.FileControl, descriptor, command, (nint)range) == 0
            ? *(LockKind*)range
            : LockKind.None;
    }
}
