namespace Graft.Tests;

/// <summary>A clock that reports that it does not advance while the machine is suspended.</summary>
internal sealed class HaltingClock(TimeProvider time) : TimeProvider, ISuspendClock
{
    public bool CountsSuspend => false;

    public override long TimestampFrequency => time.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

    public override long GetTimestamp() => time.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        time.CreateTimer(callback, state, dueTime, period);
}
