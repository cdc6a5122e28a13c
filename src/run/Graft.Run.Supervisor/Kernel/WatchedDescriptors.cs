namespace Graft.Run.Supervisor;

/// <summary>
/// The ranges of descriptor numbers that the application gets when opening a database's file for reading and writing.
/// </summary>
/// <remarks>
/// A seccomp filter sees only a descriptor's number. Intercepting every write would slow down sockets and other files,
/// so the supervisor opens database files on behalf of the application, under numbers that the filter recognizes. The
/// first range ends at the default limit for open files. The others are for processes with many open files.
/// </remarks>
internal static class WatchedDescriptors
{
    /// <summary>One more than the highest watched number.</summary>
    internal const int End = 65536;

    internal static readonly (int First, int Count)[] Ranges = [(896, 128), (3584, 512), (15360, 1024), (64512, 1024)];

    /// <summary>The additional range for <see cref="SpareDescriptors"/>, which no main file is given.</summary>
    internal static readonly (int First, int Count) Spares = (872, 16);

    internal static readonly (int First, int Count)[] All = [Spares, .. Ranges];

    internal static bool Contains(int descriptor)
    {
        bool isFound = false;
        foreach ((int first, int count) in All)
        {
            isFound |= descriptor >= first && descriptor < first + count;
        }

        return isFound;
    }

    /// <summary>Returns a watched number that a process doesn't use at the moment, or 0.</summary>
    /// <param name="process">The process.</param>
    /// <param name="isOdd">Whether to prefer an odd or an even number, or null for the highest one.</param>
    /// <param name="isExcluded">Selects numbers to skip.</param>
    internal static int FindFree(int process, bool? isOdd, Predicate<int>? isExcluded = null)
    {
        // Parity is only an optimization. It doesn't justify a higher range, which select(2) can't use.
        foreach ((int first, int count) in Ranges)
        {
            if (
                IsUsable(process, first, count)
                && (
                    TryFindIn(process, (first, count), isOdd, isExcluded, out int descriptor)
                    || (isOdd is not null && TryFindIn(process, (first, count), !isOdd, isExcluded, out descriptor))
                )
            )
            {
                return descriptor;
            }
        }

        return 0;
    }

    /// <summary>Returns an unused even number in <see cref="Spares"/>, or else any unused watched number.</summary>
    internal static int FindForSidecar(int process, bool? isOdd, Predicate<int> isExcluded) =>
        TryFindIn(process, Spares, isOdd: false, isExcluded, out int descriptor)
            ? descriptor
            : FindFree(process, isOdd, isExcluded);

    /// <summary>Returns whether a process's own descriptors are still far below a range of numbers.</summary>
    internal static bool IsUsable(int process, int first, int count) =>
        IsFree(process, first - count) && IsFree(process, first - 1);

    /// <summary>Returns whether a process can write to a file through a descriptor that isn't watched.</summary>
    internal static bool HasUnwatchedWriter(int process, FileIdentity file) =>
        CountWriters(process, file, isWatched: false) > 0;

    /// <summary>
    /// Counts the watched descriptors through which the run's processes can read and write a file, as SQLite
    /// connections do.
    /// </summary>
    internal static int CountInRun(FileIdentity file) => CountWritersInRun(file, isWatched: true);

    /// <summary>Returns whether any process of the run can write to a file through an unwatched descriptor.</summary>
    internal static bool HasUnwatchedWriterInRun(FileIdentity file) => CountWritersInRun(file, isWatched: false) > 0;

    private static bool TryFindIn(
        int process,
        (int First, int Count) range,
        bool? isOdd,
        Predicate<int>? isExcluded,
        out int descriptor
    )
    {
        for (descriptor = range.First + range.Count - 1; descriptor >= range.First; descriptor--)
        {
            if (
                isOdd != int.IsEvenInteger(descriptor)
                && isExcluded?.Invoke(descriptor) != true
                && IsFree(process, descriptor)
            )
            {
                return true;
            }
        }

        return false;
    }

    private static int CountWritersInRun(FileIdentity file, bool isWatched)
    {
        var tree = new ProcessTree();
        tree.Read();
        return tree.Processes.Where(tree.IsDescendant).Sum(process => CountWriters(process, file, isWatched));
    }

    private static int CountWriters(int process, FileIdentity file, bool isWatched)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        int count = 0;
        foreach (int descriptor in ProcessFolder.ListNumbers(process, "/fd"u8))
        {
            ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
            if (
                Contains(descriptor) == isWatched
                && Linux.TryExamine(path, isLink: false, out FileStatus open)
                && open.Identity == file
                && Linux.TryExamine(path, isLink: true, out FileStatus link)
                && link.IsOwnerWritable
                && (link.IsOwnerReadable || !isWatched)
            )
            {
                count++;
            }
        }

        return count;
    }

    internal static bool IsFree(int process, int descriptor)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
        return !Linux.TryExamine(path, isLink: true, out _) && Linux.Error == Linux.NoEntry;
    }
}
