using System.Security.Cryptography;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// A marker that every process of a run carries, so that the next run can find survivors. The marker is stored in
/// RLIMIT_RSS, which Linux passes to all descendants but does not enforce. Unlike an environment variable, the limit
/// survives when an application clears or overwrites its environment.
/// </summary>
internal sealed unsafe class RunMark
{
    private const int ResidentSet = 5;

    /// <param name="home">The node's data directory. All of its runs share one marker.</param>
    internal RunMark(string home)
    {
        // The value exceeds any machine's memory, so applications that do read the limit are not restricted.
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(Path.GetFullPath(home)));
        Value = (1UL << 62) | (BitConverter.ToUInt64(hash) >> 3);
    }

    internal ulong Value { get; }

    /// <summary>
    /// Marks this process and all future descendants. Returns false if that isn't permitted, because an administrator
    /// has set a lower hard limit for RLIMIT_RSS.
    /// </summary>
    internal bool TryApply()
    {
        ulong* limits = stackalloc ulong[2];
        limits[0] = Value;
        limits[1] = Value;
        return Linux.Call(SystemCall.Limit, 0, ResidentSet, (nint)limits) == 0;
    }

    /// <summary>Returns the processes that carry the marker, excluding this one.</summary>
    internal IReadOnlyList<int> Find()
    {
        var processes = new List<int>();
        ProcessFolder.ReadNumbers("/proc\0"u8, processes);
        processes.RemoveAll(process =>
            process == Environment.ProcessId || ProcessFolder.ReadSoftLimit(process, "Max resident set"u8) != Value
        );
        return processes;
    }
}
