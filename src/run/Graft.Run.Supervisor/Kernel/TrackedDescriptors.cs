namespace Graft.Run.Supervisor;

/// <summary>
/// The descriptor numbers that the application gets for writing to ordinary files in the replicated directories.
/// </summary>
/// <remarks>
/// A seccomp filter sees only a descriptor's number, and intercepts every write through these. They are only an
/// optimization: if none is available, the kernel chooses the number, and the node compares the whole file.
/// </remarks>
internal static class TrackedDescriptors
{
    /// <summary>FD_SETSIZE: the lowest number that select(2) can't use.</summary>
    internal const int SelectEnd = 1024;

    /// <summary>From this size on, tracking a file matters more than keeping its number low.</summary>
    internal const long LargeBytes = 16 << 20;

    internal static readonly (int First, int Count)[] Ranges = [(640, 128), (2560, 512), (12288, 2048), (57344, 4096)];

    /// <summary>Returns whether the filter intercepts every write through a descriptor.</summary>
    internal static bool ReportsAllWrites(int descriptor)
    {
        bool isFound = false;
        foreach ((int first, int count) in Ranges)
        {
            isFound |= descriptor >= first && descriptor < first + count;
        }

        return isFound;
    }

    /// <summary>Returns whether a descriptor is stdout or stderr, for which the filter intercepts seeks.</summary>
    internal static bool IsStream(int descriptor) => descriptor is 1 or 2;

    /// <summary>Returns a number that a process doesn't use at the moment, or 0 after a few probes.</summary>
    /// <param name="process">The process.</param>
    /// <param name="seed">Selects the first probe, and should differ between calls.</param>
    /// <param name="mayExceedSelect">Whether to use the higher ranges even if the process has few descriptors.</param>
    /// <param name="isExcluded">Selects numbers to skip.</param>
    internal static int FindFree(int process, ulong seed, bool mayExceedSelect, Predicate<int>? isExcluded)
    {
        const int Probes = 16;
        const int Stride = 37;

        // A process that has closed a standard stream may rely on getting the lowest free number.
        for (int stream = 0; stream <= 2; stream++)
        {
            if (ProcessFolder.IsFree(process, stream))
            {
                return 0;
            }
        }

        // posix_spawn rejects descriptors from the soft limit up (__spawn_valid_fd in glibc).
        ulong limit = ReadSoftLimit(process);
        foreach ((int first, int count) in Ranges)
        {
            // A server with too many connections for the first range still needs its uploads to be paced.
            if (first >= SelectEnd && !mayExceedSelect && IsUsable(process, Ranges[0].First, Ranges[0].Count))
            {
                break;
            }

            bool isUsable = (ulong)(first + count) <= limit && IsUsable(process, first, count);
            for (int probe = 0; isUsable && probe < Probes; probe++)
            {
                int descriptor = first + (((int)(seed % (ulong)count) + (probe * Stride)) % count);
                if (isExcluded?.Invoke(descriptor) != true && ProcessFolder.IsFree(process, descriptor))
                {
                    return descriptor;
                }
            }
        }

        return 0;
    }

    // Whether a process's own descriptors are still far below a range of numbers.
    private static bool IsUsable(int process, int first, int count) =>
        ProcessFolder.IsFree(process, first - count) && ProcessFolder.IsFree(process, first - 1);

    // Returns the maximum value if the limit can't be read.
    private static unsafe ulong ReadSoftLimit(int process)
    {
        const int OpenFiles = 7;
        ulong* limits = stackalloc ulong[] { ulong.MaxValue, ulong.MaxValue };
        Linux.Call(SystemCall.Limit, process, OpenFiles, 0, (nint)limits);
        return limits[0];
    }
}
