namespace Graft.Tests.Support;

/// <summary>A virtual clock that advances only when the simulation advances it.</summary>
/// <remarks>
/// Timers fire in order of due time. The simulation's seed determines the order of timers that are due at the same
/// time.
/// </remarks>
internal sealed class VirtualTime : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<VirtualTimer, (long At, ulong Number)> _timers = new();
    private readonly DateTimeOffset _epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private ulong _numbers;
    private long _now;

    /// <summary>The virtual time since the simulation started.</summary>
    internal TimeSpan Elapsed => new(Interlocked.Read(ref _now));

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => _epoch + Elapsed;

    /// <summary>
    /// The ticks by which the clock advances on each timestamp read. On a real machine, consecutive reads differ.
    /// </summary>
    internal long MovesPerLook { get; init; }

    public override long GetTimestamp() => Interlocked.Add(ref _now, MovesPerLook);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Whether a timer is pending that is due after exactly this delay.</summary>
    internal bool HasTimer(TimeSpan delay)
    {
        (VirtualTimer Timer, (long At, ulong Number) Key)[] timers;
        lock (_gate)
        {
            timers = [.. _timers.UnorderedItems];
        }

        return Array.Exists(timers, each =>
            each.Key.At == (Elapsed + delay).Ticks && each.Timer.IsSetAs(each.Key.Number)
        );
    }

    /// <summary>Advances to the next pending timer.</summary>
    /// <returns>The callbacks that are due at that time; empty if no timer is pending.</returns>
    internal List<Action> MoveToNext()
    {
        var due = new List<Action>();
        lock (_gate)
        {
            while (
                _timers.TryPeek(out VirtualTimer? timer, out (long At, ulong Number) key)
                && (due.Count == 0 || key.At == _now)
            )
            {
                _timers.Dequeue();
                if (timer.IsSetAs(key.Number))
                {
                    _now = Math.Max(_now, key.At);
                    due.Add(() => timer.GoOff(key.Number));
                }
            }
        }

        return due;
    }

    internal ulong Set(VirtualTimer timer, TimeSpan dueTime)
    {
        lock (_gate)
        {
            ulong number = ++_numbers;
            _timers.Enqueue(timer, (_now + Math.Max(0, dueTime.Ticks), number));
            return number;
        }
    }
}
