namespace Graft.Run.Tests;

/// <summary>A clock that lets a test trigger a caller's timeout.</summary>
internal sealed class ManualTimeoutClock : TimeProvider
{
    private readonly TaskCompletionSource<ITimer> _waiting = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The timeout that the caller requested.</summary>
    internal TimeSpan Patience { get; private set; }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ITimer timer = System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        if (dueTime > TimeSpan.Zero && _waiting.TrySetResult(timer))
        {
            Patience = dueTime;
        }

        return timer;
    }

    /// <summary>Waits until a timer is set, then fires it.</summary>
    internal async Task PassAsync() => (await _waiting.Task).Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
}
