using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>Controls a thread's scheduler time slice.</summary>
internal static unsafe class TimeSlice
{
    // The minimum that Linux accepts.
    private const ulong ShortestNanoseconds = 100_000;
    private const uint OrdinaryPolicy = 0;

    /// <summary>
    /// Requests short time slices for this thread. When woken, the thread then runs before threads with longer slices,
    /// without getting more CPU time overall. The request needs no privileges, and is ignored before Linux 6.12.
    /// </summary>
    /// <remarks>See <c>sched_runtime</c> in sched_setattr(2), and Documentation/scheduler/sched-eevdf.rst.</remarks>
    internal static void Shorten()
    {
        Scheduling now = default;
        if (
            Linux.Call(SystemCall.GetScheduling, 0, (nint)(&now), sizeof(Scheduling)) == 0
            && now.Policy == OrdinaryPolicy
        )
        {
            now.Runtime = ShortestNanoseconds;
            _ = Linux.Call(SystemCall.SetScheduling, 0, (nint)(&now));
        }
    }

    // The original 48-byte version of the kernel's struct sched_attr.
    [StructLayout(LayoutKind.Explicit, Size = 48)]
    private struct Scheduling
    {
        [FieldOffset(4)]
        internal uint Policy;

        [FieldOffset(24)]
        internal ulong Runtime;
    }
}
