namespace Graft.Supervisor;

/// <summary>
/// The range of descriptor numbers that the application normally gets when opening a database's main file or WAL for
/// reading and writing.
/// </summary>
/// <remarks>
/// A seccomp filter sees only a descriptor's number. Intercepting every write would slow down sockets and other files,
/// so the supervisor opens database files on behalf of the application, under numbers that the filter recognizes. The
/// range ends at the default limit for open files.
/// </remarks>
internal static class WatchedDescriptors
{
    internal const int First = 896;

    /// <summary>A power of two that divides <see cref="First"/>, so the filter can test the range by a mask.</summary>
    internal const int Count = 128;

    /// <summary>Finds a number in the range that a process doesn't use. Returns false if none is safe to use.</summary>
    internal static bool TryFindFree(int process, out int descriptor)
    {
        // Installing a descriptor replaces any descriptor with the same number, which another thread might open in the
        // meantime. Linux assigns the lowest free number, so that race can't happen while numbers far below the range
        // are free.
        descriptor = First + Count - 1;
        if (!IsFree(process, First - Count) || !IsFree(process, First - 1))
        {
            return false;
        }

        while (descriptor >= First && !IsFree(process, descriptor))
        {
            descriptor--;
        }

        return descriptor >= First;
    }

    private static bool IsFree(int process, int descriptor)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
        return !Linux.TryExamine(path, isLink: true, out _) && Linux.Error == Linux.NoEntry;
    }
}
