namespace Graft.Network.Tests.Sockets;

public sealed class NodeTimerTests
{
    [Theory] // waking a thread costs more than a callback that only polls
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_other_thread_is_woken_for_a_brief_callback(bool isBrief)
    {
        var called = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = NodeTimer.Create(
            new MachineClock(),
            _ => called.TrySetResult(NodeThreads.IsHere),
            new object(),
            isBrief
        );

        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

        Assert.Equal(!isBrief, await called.Task);
    }

    [Fact] // a client uses this clock, and its callers may have exhausted the thread pool
    public async Task A_timer_of_the_system_clock_does_not_need_the_thread_pool()
    {
        var called = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = NodeTimer.Create(
            TimeProvider.System,
            _ => called.TrySetResult(Thread.CurrentThread.IsThreadPoolThread),
            new object()
        );

        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

        Assert.False(await called.Task);
    }

    private sealed class MachineClock : TimeProvider, IMachineClock;
}
