namespace Graft.Swarm;

/// <summary>A clock that only the simulation advances.</summary>
internal sealed class ModelClock : TimeProvider
{
    // Linux takes file timestamps from a clock that advances once per timer interrupt.
    private const long FileTicks = 4 * TimeSpan.TicksPerMillisecond;

    private long _ticks = TimeSpan.FromDays(20_000).Ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The timestamp that a file gets if it is changed now.</summary>
    internal long FileTimeNs => _ticks / FileTicks * FileTicks * TimeSpan.NanosecondsPerTick;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(_ticks);

    public override long GetTimestamp() => _ticks;

    internal void Advance(TimeSpan time) => _ticks += time.Ticks;
}
