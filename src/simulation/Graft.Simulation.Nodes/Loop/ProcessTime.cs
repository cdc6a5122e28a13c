namespace Graft.Simulation.Nodes;

/// <summary>
/// A process's clocks: a monotonic clock with an arbitrary origin, and a wall clock that can be wrong and can jump.
/// </summary>
/// <param name="loop">The world's event loop.</param>
/// <param name="process">The process that runs the timers' callbacks.</param>
/// <param name="origin">The monotonic clock's reading at the start of the simulation, in ticks.</param>
/// <param name="drift">
/// How much faster than simulated time the monotonic clock runs, in parts per million. Negative if slower.
/// </param>
internal sealed class ProcessTime(WorldLoop loop, SimulatedProcess process, long origin, int drift) : TimeProvider
{
    private const long Million = 1_000_000;

    /// <summary>The true wall-clock time at the start of the simulation.</summary>
    internal static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The wall clock's offset from true simulated time.</summary>
    internal TimeSpan WallError
    {
        get;
        set
        {
            field = value;
            loop.WallErrorMax = value > loop.WallErrorMax ? value : loop.WallErrorMax;
        }
    }

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => Epoch + loop.Elapsed + WallError;

    public override long GetTimestamp()
    {
        long now = loop.ReadClock();
        return origin + now + (now * drift / Million);
    }

    /// <summary>Converts a duration on this clock to simulated time.</summary>
    internal TimeSpan InWorld(TimeSpan own) =>
        drift == 0 ? own : new((long)((Int128)own.Ticks * Million / (Million + drift)) + 1);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new WorldTimer(loop, process, callback, state, isOwn: false);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <inheritdoc cref="Network.SimulatedThreads.CreateOwnTimer"/>
    internal ITimer CreateOwnTimer(TimerCallback callback, object state) =>
        new WorldTimer(loop, process, callback, state, isOwn: true);
}
