namespace Graft.Archive.Tests;

public sealed class SlowReplayTests
{
    [Fact]
    public async Task Work_that_completes_just_after_its_timeout_returns_its_result()
    {
        var work = new TaskCompletionSource<int>();
        int timeouts = 0;

        int result = await GroupReplay.WatchAsync(
            work.Task,
            () => timeouts++,
            new ExpiredTime(() => work.SetResult(7))
        );

        Assert.Equal((7, 1), (result, timeouts));
    }

    // Fires each timer, and then runs an action, before the caller can observe the timer.
    private sealed class ExpiredTime(Action afterwards) : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            callback(state);
            afterwards();
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
