using System.Diagnostics.Metrics;
using Graft.Network;
using Graft.Testing;
using Microsoft.Extensions.Logging;

namespace Graft.Tests;

/// <summary>Real threads: a node never waits for the application's context, thread pool or callbacks.</summary>
public sealed class ApplicationThreadsTests
{
    [Fact]
    [Trait("Tier", "All")]
    public async Task Tokens_are_canceled_without_the_pool_while_their_callbacks_block()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        GraftNode node = await StartAsync(logger: null, limit.Token);
        CancellationToken leading = await node.Group().LeadAsync(limit.Token);
        CancellationToken inTouch = node.Group().InTouch;
        using CancellationTokenSource service = node.Group().LinkLeadership(leading, CancellationToken.None);
        using var callback = new BlockingCallback();
        leading.UnsafeRegister(_ => callback.Run(), null);

        await node.DisposeAsync();

        Assert.All([leading, inTouch, service.Token], static token => Assert.True(token.IsCancellationRequested));
        Assert.Equal("graft-callback", await callback.ThreadName.WaitAsync(limit.Token));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_blocked_logger_does_not_delay_the_group()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        using var callback = new BlockingCallback();
        await using GraftNode node = await StartAsync(callback, limit.Token);

        string? thread = await callback.ThreadName.WaitAsync(limit.Token);
        await node.Group().WriteAsync("x"u8.ToArray(), default, limit.Token);

        Assert.Equal("graft-callback", thread);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "All")]
    public async Task Calls_complete_while_the_callers_only_thread_waits_for_them(bool isScheduler)
    {
        using CancellationTokenSource limit = HangLimit.Start();
        CancellationToken token = limit.Token;
        TaskScheduler exclusive = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        await Task.Factory.StartNew(
            Run,
            token,
            TaskCreationOptions.LongRunning,
            isScheduler ? exclusive : TaskScheduler.Default
        );

#pragma warning disable VSTHRD002, xUnit1031 // Blocking is the behavior under test.
        void Run()
        {
            BlockedContext? context = isScheduler ? null : new BlockedContext(limit);
            SynchronizationContext.SetSynchronizationContext(context);
            Task<GraftNode> starting = StartAsync(logger: null, token);
            starting.Wait(token);
            GraftNode node = starting.Result;
            node.Group().WriteAsync("x"u8.ToArray(), default, token).AsTask().Wait(token);
            IAsyncEnumerator<NodeEvent> events = node.WatchAsync(token).GetAsyncEnumerator(token);
            Task next = events.MoveNextAsync().AsTask();
            node.Group().TakeSnapshotAsync().Wait(token);
            next.Wait(token);
            events.DisposeAsync().AsTask().Wait(token);
            node.StatusAsync().Wait(token);
            node.DisposeAsync().AsTask().Wait(token);
            Assert.Same(context, SynchronizationContext.Current);
        }
#pragma warning restore VSTHRD002, xUnit1031
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_lone_reader_runs_the_turn_that_confirms_its_read()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        await using GraftNode node = await StartAsync(logger: null, limit.Token);
        await node.Group().WriteAsync("x"u8.ToArray(), default, limit.Token);
        int confirmedInCall = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "graft.read.duration")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        Thread? caller = null;
        listener.SetMeasurementEventCallback<double>(
            (_, _, _, _) => Interlocked.Add(ref confirmedInCall, Thread.CurrentThread == caller ? 1 : 0)
        );
        listener.Start();

        // A read that arrives during another thread's turn is left to that thread, so one attempt may not be enough.
        while (confirmedInCall == 0)
        {
            await Task.Run(ConfirmAsync, limit.Token);
        }

        Assert.Equal(1, confirmedInCall);

        Task ConfirmAsync()
        {
            caller = Thread.CurrentThread;
            Task confirmed = node.Group().ConfirmQuorumAsync(HangLimit.Duration, limit.Token).AsTask();
            caller = null;
            return confirmed;
        }
    }

    private static Task<GraftNode> StartAsync(ILogger? logger, CancellationToken cancellation) =>
        GraftNode.StartAsync(
            new NodeOptions
            {
                Listen = new NodeAddress("a", 1),
                Found = true,
                DefaultTimeout = HangLimit.Duration,
                Logger = logger,
            },
            new NodeSeams
            {
                Disk = new Storage.MemoryDisk(),
                Time = TimeProvider.System,
                Seed = 1,
                Network = new MemoryNetwork().At("a"),
            },
            static _ => new TestMachine(),
            cancellation
        );

    // Fails the test at once, instead of leaving it deadlocked.
    private sealed class BlockedContext(CancellationTokenSource limit) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => limit.Cancel();
    }

    // Blocks until it is disposed. As a logger, it blocks when the node becomes the leader.
    private sealed class BlockingCallback : ILogger, IDisposable
    {
        private const int Leads = 1201;

        private readonly TaskCompletionSource<string?> _entered = new(
            TaskCreationOptions.RunContinuationsAsynchronously
        );
        private readonly TaskCompletionSource _released = new();

        internal Task<string?> ThreadName => _entered.Task;

        internal void Run()
        {
            _entered.TrySetResult(Thread.CurrentThread.Name);
#pragma warning disable VSTHRD002 // Blocking is the behavior under test.
            _released.Task.Wait(CancellationToken.None);
#pragma warning restore VSTHRD002
        }

        public void Dispose() => _released.SetResult();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (eventId.Id == Leads)
            {
                Run();
            }
        }
    }
}
