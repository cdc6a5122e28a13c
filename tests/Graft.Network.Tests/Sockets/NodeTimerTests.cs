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

    private sealed class MachineClock : TimeProvider, IMachineClock;
}
