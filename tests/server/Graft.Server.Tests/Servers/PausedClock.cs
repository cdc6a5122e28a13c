namespace Graft.Server.Tests;

/// <summary>A clock whose first timer fires when the test calls <c>Pass</c>. Later timers fire immediately.</summary>
internal sealed class PausedClock : TimeProvider
{
    private ITimer? _first;

    /// <summary>Completes with the requested delay when the first timer is created.</summary>
    internal TaskCompletionSource<TimeSpan> Waited { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        bool isWait = dueTime != Timeout.InfiniteTimeSpan;
        bool isFirst = isWait && _first is null;
        ITimer timer = System.CreateTimer(
            callback,
            state,
            isWait && !isFirst ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
            period
        );
        if (isFirst)
        {
            _first = timer;
            Waited.TrySetResult(dueTime);
        }

        return timer;
    }

    /// <summary>Fires the first timer.</summary>
    internal void Pass() => _first!.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
}
