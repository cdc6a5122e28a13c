using Graft.Consensus;
using Graft.Network;
using Graft.Testing;

namespace Graft.Coordination.Tests;

/// <summary>A lock's token is canceled in time even if none of the holder's continuations run.</summary>
public sealed class StarvedHolderTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Locks_are_lost_without_the_thread_pool(bool isClosed)
    {
        using CancellationTokenSource limit = HangLimit.Start();
        var time = new StarvedTime();
        var options = new GraftLockOptions { Lease = TimeSpan.FromSeconds(1) };
        LockSession session = await LockSession.OpenAsync(new OpeningCaller(), time, options, static (_, _, _) => { });
        CancellationToken lost = session.Claim(new LockKey(IsSemaphore: false, "a"), 1)!.Lost.Token;
        var isOnPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lost.UnsafeRegister(_ => isOnPool.SetResult(Thread.CurrentThread.IsThreadPoolThread), null);

        if (isClosed)
        {
            await session.CloseAsync();
            Assert.True(lost.IsCancellationRequested);
        }
        else
        {
            time.Advance(options.Lease);
        }

        Assert.False(await isOnPool.Task.WaitAsync(limit.Token));
    }

    // A clock whose timers never fire, like those of .NET while the thread pool is blocked.
    private sealed class StarvedTime : TimeProvider, IMachineClock
    {
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        internal void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);
    }

    private sealed class OpeningCaller : ICoordinationCaller
    {
        public int CommandBytesMax => int.MaxValue;

        public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
            new(new WriteResult(new LogIndex(1), new LockResponse(LockOutcome.Opened, Owner: 1).Encode()));

        public ValueTask<QueryResult> QueryAsync(
            ReadOnlyMemory<byte> query,
            ReadConsistency consistency,
            TimeSpan timeout,
            CancellationToken cancellation
        ) => throw new NotSupportedException();
    }
}
