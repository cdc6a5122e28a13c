namespace Graft.Cli.Tests;

/// <summary>The system clock, until a test that only awaits timeouts makes it a thousand times as fast.</summary>
internal sealed class AcceleratingClock : TimeProvider
{
    private const int Factor = 1000;

    private long _since;

    public override long GetTimestamp()
    {
        (long since, long now) = (Volatile.Read(ref _since), System.GetTimestamp());
        return since == 0 ? now : since + ((now - since) * Factor);
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(
            callback,
            state,
            Volatile.Read(ref _since) != 0 && dueTime > TimeSpan.Zero ? dueTime / Factor : dueTime,
            period
        );

    internal void Accelerate() => Interlocked.CompareExchange(ref _since, System.GetTimestamp(), 0);
}
