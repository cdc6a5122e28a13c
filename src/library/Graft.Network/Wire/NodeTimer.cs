#pragma warning disable RS0030 // Used only with a real clock.
using System.Diagnostics;

namespace Graft.Network;

/// <summary>
/// A timer whose callback runs on a node thread, or on the timer thread itself, instead of the thread pool.
/// </summary>
/// <remarks>
/// One thread serves all of these timers. There are few: one for each node's deadlines, one per peer link, one for
/// each batch of responses whose callers are being resumed, and those of a client's synchronous calls.
/// </remarks>
internal sealed class NodeTimer : ITimer, IThreadPoolWorkItem
{
    private static readonly object Gate = new();
    private static readonly List<NodeTimer> Timers = [];
    private static readonly List<NodeTimer> Due = [];
    private static bool _isStarted;
    private static long _wakesAt = long.MaxValue;

    private readonly TimerCallback _callback;
    private readonly object _state;
    private readonly bool _isBrief;
    private long _dueAt = long.MaxValue;
    private TimeSpan _period = Timeout.InfiniteTimeSpan;

    private NodeTimer(TimerCallback callback, object state, bool isBrief) =>
        (_callback, _state, _isBrief) = (callback, state, isBrief);

    /// <summary>Creates a timer that is not yet started.</summary>
    /// <param name="time">The clock. A simulated or test clock creates the timer itself.</param>
    /// <param name="callback">The callback, which must not block.</param>
    /// <param name="state">The argument for the callback.</param>
    /// <param name="isBrief">
    /// Whether the callback is short enough to run on the timer thread, which delays all other timers. Other callbacks
    /// run on <see cref="NodeThreads"/>.
    /// </param>
    internal static ITimer Create(TimeProvider time, TimerCallback callback, object state, bool isBrief = false)
    {
        if (SimulatedThreads.Current is { } simulated)
        {
            return simulated.CreateOwnTimer(callback, state);
        }

        if ((time is not IMachineClock && time != TimeProvider.System) || !TryStartThread())
        {
            return time.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        var timer = new NodeTimer(callback, state, isBrief);
        lock (Gate)
        {
            Timers.Add(timer);
        }

        return timer;
    }

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        lock (Gate)
        {
            _period = period;
            _dueAt = After(dueTime);
            if (_dueAt < _wakesAt)
            {
                _wakesAt = _dueAt;
                Monitor.Pulse(Gate);
            }
        }

        return true;
    }

    public void Dispose()
    {
        lock (Gate)
        {
            _dueAt = long.MaxValue;
            Timers.Remove(this);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return default;
    }

    void IThreadPoolWorkItem.Execute() => _callback(_state);

    private static bool TryStartThread()
    {
        lock (Gate)
        {
            try
            {
                if (!_isStarted)
                {
                    new Thread(Run) { IsBackground = true, Name = "graft-timer" }.UnsafeStart();
                    _isStarted = true;
                }

                return true;
            }
            catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
            {
                // The process cannot create more threads. This timer uses the thread pool, and the next one retries.
                return false;
            }
        }
    }

    private static long After(TimeSpan time) =>
        time == Timeout.InfiniteTimeSpan
            ? long.MaxValue
            : Stopwatch.GetTimestamp() + (long)(time.TotalSeconds * Stopwatch.Frequency);

    private static void Run()
    {
        while (true)
        {
            lock (Gate)
            {
                TakeDue();
                if (Due.Count == 0)
                {
                    Monitor.Wait(Gate, TimeToNext());
                }
            }

            foreach (NodeTimer timer in Due)
            {
                if (timer._isBrief)
                {
                    timer._callback(timer._state);
                }
                else
                {
                    NodeThreads.Post(timer);
                }
            }

            Due.Clear();
        }
    }

    private static void TakeDue()
    {
        long now = Stopwatch.GetTimestamp();
        _wakesAt = long.MaxValue;
        foreach (NodeTimer timer in Timers)
        {
            if (timer._dueAt <= now)
            {
                CpuStarvation.RecordTimer(timer._dueAt, now);
                timer._dueAt = After(timer._period);
                Due.Add(timer);
            }

            _wakesAt = Math.Min(_wakesAt, timer._dueAt);
        }
    }

    // Rounds up to whole milliseconds, because an early wake-up would find nothing due.
    private static int TimeToNext()
    {
        double left = (_wakesAt - Stopwatch.GetTimestamp()) * 1000.0 / Stopwatch.Frequency;
        return _wakesAt == long.MaxValue ? Timeout.Infinite : (int)Math.Clamp(Math.Ceiling(left), 0, int.MaxValue);
    }
}
