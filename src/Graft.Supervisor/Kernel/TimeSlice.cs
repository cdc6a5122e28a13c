using System.Runtime.InteropServices;

namespace Graft.Supervisor;

/// <summary>How long a thread may run before Linux looks for another one.</summary>
internal static unsafe class TimeSlice
{
    // The shortest that Linux takes.
    private const ulong ShortestNanoseconds = 100_000;
    private const uint OrdinaryPolicy = 0;

    /// <summary>
    /// Asks for short slices for this thread. When it's woken, it then comes before threads with longer ones, and gets
    /// no more time in all. That takes no privileges. Linux before 6.12 ignores it.
    /// </summary>
    /// <remarks>See <c>sched_runtime</c> in sched_setattr(2), and Documentation/scheduler/sched-eevdf.rst.</remarks>
    internal static void Shorten()
    {
        Scheduling now = default;
        if (Linux.Call(SystemCall.GetScheduling, 0, (nint)(&now), sizeof(Scheduling)) == 0
            && now.Policy == OrdinaryPolicy)
        {
            now.Runtime = ShortestNanoseconds;
            _ = Linux.Call(SystemCall.SetScheduling, 0, (nint)(&now));
        }
    }

    // struct sched_attr of the kernel, in its first size.
    [StructLayout(LayoutKind.Explicit, Size = 48)]
    private struct Scheduling
    {
        [FieldOffset(4)]
        internal uint Policy;

        [FieldOffset(24)]
        internal ulong Runtime;
    }
}
