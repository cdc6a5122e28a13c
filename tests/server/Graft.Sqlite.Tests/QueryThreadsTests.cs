using Graft.Network;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Queries share threads, but a slow query doesn't hold up the others.</summary>
public sealed class QueryThreadsTests
{
    private readonly VirtualTime _time = new();

    [Fact]
    public async Task Queued_work_runs_on_the_same_thread_without_the_context_of_earlier_work()
    {
        var threads = new QueryThreads(1, _time);
        var local = new AsyncLocal<int>();
        (int, SynchronizationContext?) seen = (-1, null);
        var first = new Work(() =>
        {
            local.Value = 1;
            SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
        });
        var second = new Work(() => seen = (local.Value, SynchronizationContext.Current));

        Assert.True(TryAdd(threads, first) && TryAdd(threads, second));
        await Poll.UntilAsync(() => second.RanOn is not null);

        Assert.Same(first.RanOn, second.RanOn);
        Assert.Equal((0, null), seen);
    }

    [Fact]
    public async Task Work_goes_elsewhere_for_as_long_as_all_threads_are_blocked()
    {
        var threads = new QueryThreads(2, _time);
        using var release = new ManualResetEventSlim();
        using var started = new CountdownEvent(2);
        Work[] blocked = [new(Block), new(Block)];
        Assert.All(blocked, work => Assert.True(TryAdd(threads, work)));
        await Poll.UntilAsync(() => started.IsSet);
        (Work waiting, Work later) = (new Work(static () => { }), new Work(static () => { }));
        Assert.True(TryAdd(threads, waiting));

        _time.MoveToNext().ForEach(static fire => fire());
        bool acceptsWhileBlocked = TryAdd(threads, new Work(static () => { }));
        release.Set();
        await Poll.UntilAsync(() => TryAdd(threads, later));
        await Poll.UntilAsync(() => blocked.Append(later).All(static work => work.RanOn is not null));

        Assert.Equal((QueryThreads.WaitInterval, true, null), (_time.Elapsed, waiting.WasPassedOn, waiting.RanOn));
        Assert.False(acceptsWhileBlocked);

        void Block()
        {
            started.Signal();
            release.Wait(CancellationToken.None);
        }
    }

    [Fact]
    public async Task More_queries_than_shared_threads_can_run_at_once()
    {
        SqliteWorker[] workers =
        [
            .. Enumerable
                .Range(0, 20)
                .Select(static _ => new SqliteWorker("test", inline: false) { SharedThreads = QueryThreads.Shared }),
        ];
        using CancellationTokenSource limit = HangLimit.Start();
        using var all = new Barrier(workers.Length);

        await Task.WhenAll(
            workers.Select(worker =>
                CallerContext.Run(() => worker.RunForClientAsync(() => all.SignalAndWait(limit.Token)))
            )
        );
        Array.ForEach(workers, static worker => worker.Dispose());

        Assert.Equal(1, all.CurrentPhaseNumber);
    }

    private static bool TryAdd(QueryThreads threads, Work work) => CallerContext.Run(() => threads.TryAdd(work));

    private sealed class Work(Action run) : ILongWork
    {
        private volatile Thread? _ranOn;

        public bool IsUrgent => false;

        internal Thread? RanOn => _ranOn;

        internal bool WasPassedOn { get; private set; }

        public void Execute()
        {
            run();
            _ranOn = Thread.CurrentThread;
        }

        public void PassOn() => WasPassedOn = true;
    }
}
