using System.IO.Pipelines;
using System.Threading.Channels;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Network.Tests.Calls;

/// <summary>Tests where the callers of a batch of responses resume, and when their next requests are sent.</summary>
public sealed class ResponseBatcherTests
{
    private readonly VirtualTime _time = new();
    private readonly RecordingWriter _output = new();
    private readonly Outbox _outbox;
    private readonly ResponseBatcher _batcher;
    private ulong _lastId;

    public ResponseBatcherTests()
    {
        _outbox = new Outbox(1 << 20, _time);
        _batcher = new ResponseBatcher(_outbox, _time);
    }

    [Fact]
    public async Task The_callers_resume_in_order_on_one_thread_and_their_requests_are_sent_in_one_write()
    {
        List<(int Caller, ulong Taken)> resumed = [];

        bool[] isInline = await DeliverAsync(10, caller =>
        {
            Request();
            resumed.Add((caller, _outbox.TakenPosition));
        });

        Assert.Equal(Enumerable.Repeat(true, 10), isInline);
        Assert.Equal(Enumerable.Range(0, 10).Select(static caller => (caller, 0UL)), resumed);
        Assert.Equal(10 * FrameHeader.Size, await _output.NextWriteAsync());
    }

    [Fact]
    public async Task Two_callers_resume_without_the_pool()
    {
        bool[] isInline = await DeliverAsync(2, static _ => { });

        Assert.Equal([true, true], isInline);
    }

    [Fact]
    public async Task A_synchronous_call_releases_its_batch_without_waiting_for_the_timer()
    {
        var other = new TaskCompletionSource();
        int written = 0;

        bool[] isInline = await DeliverAsync(2, caller =>
        {
            if (caller == 1)
            {
                other.SetResult();
                return;
            }

            Request();
            _ = BlockedCaller.Run(() =>
                other.Task.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken)
            );
            written = _output.WaitForWrite();
        });

        Assert.Equal([true, false], isInline);
        Assert.Equal(FrameHeader.Size, written);
    }

    [Fact]
    public async Task A_caller_that_blocks_holds_up_neither_the_other_callers_nor_its_own_requests()
    {
        using var others = new CountdownEvent(4);
        List<int> writes = [];

        bool[] isInline = await DeliverAsync(5, caller =>
        {
            if (caller > 0)
            {
                others.Signal();
                return;
            }

            Request();
            _time.MoveToNext().ForEach(static timer => timer());
            Assert.True(others.Wait(HangLimit.Duration, TestContext.Current.CancellationToken));
            writes.Add(_output.WaitForWrite());
            Request();
            writes.Add(_output.WaitForWrite());
        });

        Assert.Equal(ResponseBatcher.StallMax, _time.Elapsed);
        Assert.Equal([true, false, false, false, false], isInline);
        Assert.Equal([FrameHeader.Size, FrameHeader.Size], writes);
    }

    [Fact]
    public async Task A_large_request_does_not_wait_for_the_batch()
    {
        int written = 0;

        await DeliverAsync(4, caller =>
        {
            if (caller == 0)
            {
                Request(ResponseBatcher.DeferredBytesMax + 1);
                written = _output.WaitForWrite();
            }
        });

        Assert.Equal(FrameHeader.Size + ResponseBatcher.DeferredBytesMax + 1, written);
    }

    [Fact]
    public async Task A_slow_caller_ends_the_batch_and_pauses_batching_for_a_while()
    {
        bool[] slow = await DeliverAsync(4, caller => Pass(caller == 1 ? ResponseBatcher.RunTimeMax : TimeSpan.Zero));
        bool[] paused = await DeliverAsync(4, static _ => { });
        Pass(ResponseBatcher.RunTimeMax * (ResponseBatcher.PauseFactor + 1));
        bool[] later = await DeliverAsync(4, static _ => { });

        Assert.Equal([true, true, false, false], slow);
        Assert.Equal([true, false, false, false], paused);
        Assert.Equal([true, true, true, true], later);
    }

    [Fact]
    public async Task Many_quick_callers_end_the_batch_without_a_pause()
    {
        bool[] many = await DeliverAsync(42, caller => Pass(ResponseBatcher.RunTimeMax / 40 * (caller < 40 ? 1 : 0)));
        bool[] next = await DeliverAsync(4, static _ => { });

        Assert.Equal([.. Enumerable.Repeat(true, 40), false, false], many);
        Assert.Equal([true, true, true, true], next);
    }

    private void Request(int bytes = 0) =>
        Assert.True(_batcher.TryAddRequest(Interlocked.Increment(ref _lastId), default, new byte[bytes], out _));

    private void Pass(TimeSpan time)
    {
        if (time > TimeSpan.Zero)
        {
            using ITimer timer = _time.CreateTimer(static _ => { }, null, time, Timeout.InfiniteTimeSpan);
            _time.MoveToNext().ForEach(static due => due());
        }
    }

    // Completes calls in one connection event, and returns whether each caller resumed on the event's thread. That
    // thread isn't from the pool, and has no synchronization context.
    private async Task<bool[]> DeliverAsync(int count, Action<int> continuation)
    {
        Task<bool>[] callers = await Task.Factory.StartNew(
            Deliver,
            TestContext.Current.CancellationToken,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );
        return await Task.WhenAll(callers);

        Task<bool>[] Deliver()
        {
            _output.Writing ??= _outbox.RunAsync(_output);
            PendingCall[] calls =
            [
                .. Enumerable.Range(0, count).Select(static _ => new PendingCall(0, 0, default, 0, null)),
            ];
            Task<bool>[] started = [.. calls.Select(CallAsync)];
            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                Array.ForEach(calls, call => _batcher.Complete(call, default));
            }

            return started;
        }

        async Task<bool> CallAsync(PendingCall call, int caller)
        {
            int thread = Environment.CurrentManagedThreadId;
            await call.Task;
            continuation(caller);
            return thread == Environment.CurrentManagedThreadId;
        }
    }

    /// <summary>Records the size of each write to the connection.</summary>
    private sealed class RecordingWriter : PipeWriter
    {
        private readonly Channel<int> _writes = Channel.CreateUnbounded<int>();

        internal Task<string?>? Writing { get; set; }

        public override ValueTask<FlushResult> WriteAsync(
            ReadOnlyMemory<byte> source,
            CancellationToken cancellationToken = default
        )
        {
            _writes.Writer.TryWrite(source.Length);
            return default;
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => default;

        public override void Advance(int bytes) => throw new NotSupportedException();

        public override Memory<byte> GetMemory(int sizeHint = 0) => throw new NotSupportedException();

        public override Span<byte> GetSpan(int sizeHint = 0) => throw new NotSupportedException();

        public override void CancelPendingFlush() => throw new NotSupportedException();

        public override void Complete(Exception? exception = null) => throw new NotSupportedException();

        internal Task<int> NextWriteAsync() =>
            _writes
                .Reader.ReadAsync(TestContext.Current.CancellationToken)
                .AsTask()
                .WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken);

#pragma warning disable VSTHRD002 // Blocking is the behavior under test.
        internal int WaitForWrite() => NextWriteAsync().GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
    }
}
