using System.Collections.Concurrent;
using Graft.Testing;
using Graft.Tests.Support;
using static Graft.Network.Tests.Sockets.InlineWorkTests;

namespace Graft.Network.Tests.Sockets;

/// <summary>Tests where the loops that one event has woken resume.</summary>
public sealed class LoopBatchTests
{
    private readonly VirtualTime _time = new();
    private readonly ConcurrentQueue<string> _inline = new();
    private readonly ConcurrentQueue<string> _pooled = new();

    [Fact]
    public void The_loops_run_in_order_on_the_thread_of_the_event_and_the_follow_up_work_runs_too() =>
        OnThread(() =>
        {
            Serve(Loop("a", () => FollowUp("callers")), Loop("b"), Loop("c"));

            // Other tests may occupy all threads that accept work after an event.
            AwaitRuns(4);
            Assert.Equal(["a", "b", "c"], _inline.Take(3));
            Assert.Contains("callers", _inline.Concat(_pooled), StringComparer.Ordinal);
        });

    [Fact]
    public void A_blocked_loop_holds_up_neither_the_other_loops_nor_the_follow_up_work() =>
        OnThread(() =>
        {
            void Block()
            {
                Assert.Empty(_pooled);
                _time.MoveToNext().ForEach(static timer => timer());
                AwaitRuns(4);
                Assert.False(LoopBatch.TryAddFollowUp(new Piece(static () => { })));
            }

            Serve(Loop("a", () => FollowUp("callers")), Loop("blocked", Block), Loop("c"), Loop("d"));

            Assert.Equal(LoopBatch.RunTimeMax, _time.Elapsed);
            Assert.Equal(["a", "blocked"], _inline);
            Assert.Equal(["c", "callers", "d"], _pooled.Order(StringComparer.Ordinal));
        });

    [Fact]
    public void The_loops_do_not_wait_for_a_log_write() =>
        OnThread(() =>
        {
            AsyncSignal[] loops = [Loop("a"), Loop("b"), Loop("c")];

            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                InlineWork.TryAdd((ILongWork)new Piece(() => AwaitRuns(3), isUrgent: true));
                Array.ForEach(loops, static loop => loop.Set());
            }

            Assert.Equal(["a", "b", "c"], _pooled);
        });

    [Fact]
    public void A_loop_that_a_log_write_wakes_does_not_wait_for_a_blocked_loop() =>
        OnThread(() =>
        {
            (AsyncSignal blocked, AsyncSignal woken) = (Loop("blocked", () => AwaitRuns(1)), Loop("woken"));

            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
                InlineWork.TryAdd((ILongWork)new Piece(woken.Set, isUrgent: true));
                blocked.Set();
            }

            Assert.Equal(["woken"], _pooled);
            Assert.Equal(["blocked"], _inline);
        });

    [Fact]
    public void A_quick_run_between_two_slow_ones_does_not_hide_a_slow_loop()
    {
        var pace = new LoopPace(_time);

        pace.Record(LoopPace.QuickMax * 2);
        pace.Record(TimeSpan.Zero);
        bool joinsAfterOne = pace.TryJoin();
        pace.Record(LoopPace.QuickMax * 2);

        Assert.Equal((true, false), (joinsAfterOne, pace.TryJoin()));
    }

    [Fact]
    public void A_loop_that_was_slow_twice_stays_out_of_the_next_batches() =>
        OnThread(() =>
        {
            var pace = new LoopPace(_time);
            void TakeLong()
            {
                using ITimer timer = _time.CreateTimer(static _ => { }, null, LoopPace.QuickMax * 2, default);
                _time.MoveToNext();
            }

            Serve(Loop("first", TakeLong, pace), Loop("b"), Loop("c"));
            Serve(Loop("second", TakeLong, pace), Loop("b"), Loop("c"));
            Serve(Loop("third", pace: pace), Loop("b"), Loop("c"));

            AwaitRuns(9);
            Assert.Equal(["third"], _pooled);
            Assert.Equal(1, Enumerable.Range(0, LoopPace.BatchesSkipped).Count(_ => pace.TryJoin()));
        });

    private static void Serve(params AsyncSignal[] loops)
    {
        InlineWork.AcceptWorkAfterEvents();
        using (InlineWork.ServeEvent())
        using (InlineWork.GatherInEvent())
        {
            Array.ForEach(loops, static loop => loop.Set());
        }

        InlineWork.RunAfterEvent();
    }

    // If the work throws, the run isn't recorded.
    private AsyncSignal Loop(string name, Action? work = null, LoopPace? pace = null)
    {
        var signal = new AsyncSignal { Work = LoopWork.Long, Pace = pace ?? new LoopPace(_time) };
        _ = RunAsync();
        return signal;

        async Task RunAsync()
        {
            await signal.WaitAsync();
            work?.Invoke();
            RecordRun(name);
        }
    }

    private void FollowUp(string name) => Assert.True(LoopBatch.TryAddFollowUp(new Piece(() => RecordRun(name))));

    private void RecordRun(string name) => (Thread.CurrentThread.IsThreadPoolThread ? _pooled : _inline).Enqueue(name);

    private void AwaitRuns(int count) => Poll.Until(() => _inline.Count + _pooled.Count >= count);
}
