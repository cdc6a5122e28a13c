namespace Graft.Run.Supervisor;

/// <summary>
/// Distinguishes the processes of <c>graft exec</c> commands from the application's. Like the <see cref="RunMark"/>,
/// the marker is a limit that Linux passes to all descendants but doesn't enforce, here the soft RLIMIT_LOCKS.
/// </summary>
internal static unsafe class CommandMark
{
    private const int Locks = 10;

    /// <summary>Marks a process that the supervisor has spawned, before the process executes its program.</summary>
    internal static void Apply(int process)
    {
        ulong* limits = stackalloc ulong[2];
        ReadMarked(limits);
        Linux.Call(SystemCall.Limit, process, Locks, (nint)limits);
    }

    internal static bool IsSet(int thread)
    {
        // Unlike prlimit(2), the file is also readable after the command has changed its user.
        ulong* limits = stackalloc ulong[2];
        ReadMarked(limits);
        return ProcessFolder.ReadSoftLimit(thread, "Max file locks"u8) == limits[0];
    }

    // The soft limit is just below the one that the application inherits.
    private static void ReadMarked(ulong* limits)
    {
        Linux.Call(SystemCall.Limit, 0, Locks, 0, (nint)limits);
        limits[0] = unchecked(limits[0] - 1);
    }
}
