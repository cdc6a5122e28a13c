using System.Diagnostics;

namespace Graft.Run.Supervisor;

/// <summary>
/// Terminates the run when the lease expires. The clock has a dedicated thread, so a stalled node or disk cannot delay
/// the termination.
/// </summary>
internal sealed unsafe class LeaseClock
{
    // CLOCK_BOOTTIME keeps running while the machine is suspended, as the other machines' clocks do.
    private const int BootTime = 7;

    private readonly Action _end;
    private readonly Func<long> _readSleep;
    private long _sleep;
    private long _until;

    /// <param name="end">Called once, when the lease expires.</param>
    /// <param name="readSleep">
    /// Returns the total time that the machine has been suspended since boot, in nanoseconds.
    /// </param>
    internal LeaseClock(Action end, Func<long>? readSleep = null)
    {
        _end = end;
        _readSleep = readSleep ?? (() => Now() - Stopwatch.GetTimestamp());
        _sleep = _readSleep();
    }

    internal bool HasBegun => Volatile.Read(ref _until) != 0;

    /// <summary>The lease expiry, on a clock that keeps running during suspend.</summary>
    internal long Until => Volatile.Read(ref _until);

    /// <summary>Extends the lease to the given <see cref="Stopwatch"/> timestamp. Never shortens it.</summary>
    internal void Extend(long timestamp)
    {
        // The machine may have been suspended after the node sent this lease, while another machine took over. So newly
        // observed suspend time applies only from the next message on.
        long until = timestamp + _sleep;
        _sleep = _readSleep();
        if (until > _until)
        {
            bool isFirst = !HasBegun;
            Volatile.Write(ref _until, until);
            if (isFirst)
            {
                new Thread(Wait) { IsBackground = true, Name = "lease" }.Start();
            }
        }
    }

    private static long Now()
    {
        long* time = stackalloc long[2];
        Linux.Call(SystemCall.Time, BootTime, (nint)time);
        return (time[0] * 1_000_000_000) + time[1];
    }

    private void Wait()
    {
        const int AtThatTime = 1;
        long* time = stackalloc long[2];
        for (long until = Volatile.Read(ref _until); Now() < until; until = Volatile.Read(ref _until))
        {
            (time[0], time[1]) = Math.DivRem(until, 1_000_000_000);
            Linux.Call(SystemCall.SleepUntil, BootTime, AtThatTime, (nint)time);
        }

        _end();
    }
}
