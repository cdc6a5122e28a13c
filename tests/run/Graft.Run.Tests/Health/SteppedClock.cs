namespace Graft.Run.Tests;

/// <summary>A clock whose timestamps advance only when a test advances them.</summary>
internal sealed class SteppedClock : TimeProvider
{
    private long _now;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _now;

    internal void Advance(double seconds) => _now += TimeSpan.FromSeconds(seconds).Ticks;
}
