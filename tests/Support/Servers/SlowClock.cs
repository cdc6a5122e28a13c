namespace Graft.Testing;

/// <summary>
/// A clock for real servers and clients that can be slowed down until their timeouts of a few seconds are about as long
/// as the <see cref="HangLimit"/>. Short pauses, such as those between retries, keep their real length.
/// </summary>
internal sealed class SlowClock : TimeProvider
{
    private const int Factor = 250;

    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(250);

    // Nodes delay batches and commit notices by a few milliseconds. The clock skips such waits.
    private static readonly TimeSpan SkipMax = TimeSpan.FromMilliseconds(9);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);
    private static readonly Lazy<SlowClock> Shared = new(StartWithoutStalls);

    private readonly Lock _gate = new();
    private (long Real, long Own, int Divisor) _since = (0, 0, 1);
    private long _stepMax = long.MaxValue;
    private ITimer? _ticks;

    /// <summary>Runs at the real speed, but counts a stall of the process or its thread pool as only 50 ms.</summary>
    internal static TimeProvider WithoutStalls => Shared.Value;

    public override long GetTimestamp()
    {
        lock (_gate)
        {
            return _since.Own + (Math.Min(System.GetTimestamp() - _since.Real, _stepMax) / _since.Divisor);
        }
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime > TimeSpan.Zero && dueTime <= PauseMax && period == Timeout.InfiniteTimeSpan)
        {
            return System.CreateTimer(callback, state, dueTime, period);
        }

        var timer = new SlowTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Sets the speed. Elections and promotions wait for a timeout, and so need the real speed.</summary>
    internal void SetSlow(bool isSlow)
    {
        lock (_gate)
        {
            long own = GetTimestamp();
            _since = (System.GetTimestamp(), own, isSlow ? Factor : 1);
        }
    }

    private static SlowClock StartWithoutStalls()
    {
        var clock = new SlowClock { _since = (System.GetTimestamp(), 0, 1), _stepMax = System.TimestampFrequency / 20 };
        using (ExecutionContext.SuppressFlow())
        {
            clock._ticks = System.CreateTimer(_ => clock.SetSlow(false), null, TimeSpan.Zero, TickInterval);
        }

        return clock;
    }

    private void SkipTo(long timestamp)
    {
        lock (_gate)
        {
            _since.Own += Math.Max(0, timestamp - GetTimestamp());
        }
    }

    // Checks the slow clock whenever the real timer fires, so it doesn't matter when the timer was started.
    private sealed class SlowTimer : ITimer
    {
        private readonly Lock _gate = new();
        private readonly SlowClock _clock;
        private readonly ITimer _real;
        private (long Start, TimeSpan Due, TimeSpan Period) _schedule;

        internal SlowTimer(SlowClock clock, Action callback)
        {
            _clock = clock;
            _real = System.CreateTimer(_ => Check(callback), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                _schedule = (_clock.GetTimestamp(), dueTime, period);
                return _real.Change(dueTime, Timeout.InfiniteTimeSpan);
            }
        }

        public void Dispose() => _real.Dispose();

        public ValueTask DisposeAsync() => _real.DisposeAsync();

        private void Check(Action callback)
        {
            lock (_gate)
            {
                (long start, TimeSpan due, TimeSpan period) = _schedule;
                if (due == Timeout.InfiniteTimeSpan)
                {
                    return;
                }

                TimeSpan left = due - _clock.GetElapsedTime(start);

                // The shared clock never skips, because that would shorten the timeouts of other tests.
                if (left > (_clock._ticks is null ? SkipMax : TimeSpan.Zero))
                {
                    _real.Change(
                        TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)),
                        Timeout.InfiniteTimeSpan
                    );
                    return;
                }

                _clock.SkipTo(start + (long)Math.Ceiling(due.TotalSeconds * _clock.TimestampFrequency));
                Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
            }

            callback();
        }
    }
}
