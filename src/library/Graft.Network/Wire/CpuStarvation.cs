#pragma warning disable RS0030 // Only the real timer thread reports delays.
using System.Diagnostics;

namespace Graft.Network;

/// <summary>Detects that the threads of this process have to wait long for a CPU. Thread-safe.</summary>
/// <remarks>
/// Busy cores alone don't delay the timer thread much, because the scheduler favors a thread that mostly sleeps. A CPU
/// quota, an overloaded host and a long garbage collection do.
/// </remarks>
internal static class CpuStarvation
{
    // One heartbeat interval at the default election timeout.
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(50);

    private static long _endsAt;

    /// <summary>Whether a <see cref="NodeTimer"/> has fired very late within the last two seconds.</summary>
    internal static bool IsRecent => Stopwatch.GetTimestamp() < Volatile.Read(ref _endsAt);

    /// <summary>Records the timestamps at which a timer was due and at which it fired.</summary>
    internal static void RecordTimer(long dueAt, long firedAt)
    {
        if (Stopwatch.GetElapsedTime(dueAt, firedAt) >= DelayMin)
        {
            Volatile.Write(ref _endsAt, firedAt + (2 * Stopwatch.Frequency));
        }
    }
}
