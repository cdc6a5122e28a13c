using Graft.Network;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that the queries of one connection event share a thread only while they are short.</summary>
[Trait("Replication", "None")]
public sealed class QueryBatchTests
{
    private readonly VirtualTime _time = new();
    private readonly List<string> _steps = [];

    [Fact]
    public void Short_queries_run_after_the_event_and_complete_together()
    {
        Serve(static () => { });

        Assert.Equal("event, run a, run b, run c, complete a, complete b, complete c", string.Join(", ", _steps));
    }

    [Fact]
    public void A_query_that_does_not_return_delays_neither_earlier_nor_later_ones()
    {
        Serve(() => _time.MoveToNext().ForEach(static timer => timer()));

        Assert.Equal(QueryBatch.CheckInterval, _time.Elapsed);
        Assert.Equal("event, run a, pass a, pass c, run b, complete b", string.Join(", ", _steps));
    }

    [Fact]
    public void The_queries_after_a_longer_one_run_in_parallel()
    {
        using ITimer end = _time.CreateTimer(static _ => { }, null, QueryBatch.ShortMax * 2, Timeout.InfiniteTimeSpan);

        Serve(() => _time.MoveToNext());

        Assert.Equal("event, run a, run b, pass c, complete a, complete b", string.Join(", ", _steps));
    }

    [Fact]
    public void A_blocked_continuation_does_not_delay_later_ones()
    {
        Serve(static () => { }, () => _time.MoveToNext().ForEach(static timer => timer()));

        Assert.Equal("event, run a, run b, run c, complete a, pass c, complete b", string.Join(", ", _steps));
    }

    [Fact]
    public void Only_a_recent_batch_waits_for_more_requests()
    {
        using ITimer end = _time.CreateTimer(static _ => { }, null, QueryBatch.ShortMax, Timeout.InfiniteTimeSpan);
        List<bool> isOpen = [];

        RunEvent(batch =>
        {
            InlineWork.TryAddAfterEvent(new Query("other work", _steps, null));
            isOpen.Add(InlineWork.HasOpenBatch);
            InlineWork.PassOnAfterEvent();
            batch.Add(new Query("a", _steps, null));
            isOpen.Add(InlineWork.HasOpenBatch);
            _time.MoveToNext();
            batch.Add(new Query("b", _steps, null));
            isOpen.Add(InlineWork.HasOpenBatch);
        });

        Assert.Equal([false, true, false], isOpen);
    }

    private void Serve(Action second, Action? afterSecond = null) =>
        RunEvent(batch =>
        {
            batch.Add(new Query("a", _steps, null));
            batch.Add(new Query("b", _steps, second, afterSecond));
            batch.Add(new Query("c", _steps, null));
            _steps.Add("event");
        });

    private void RunEvent(Action<QueryBatch> handle)
    {
        var poller = new Thread(() =>
        {
            InlineWork.AcceptWorkAfterEvents();
            handle(new QueryBatch(_time));
            InlineWork.RunAfterEvent();
        });
        poller.Start();
        poller.Join();
    }

    private sealed class Query(string name, List<string> steps, Action? run, Action? complete = null) : IBatchedQuery
    {
        public bool IsUrgent => false;

        public void Run()
        {
            run?.Invoke();
            steps.Add($"run {name}");
        }

        public void Complete()
        {
            complete?.Invoke();
            steps.Add($"complete {name}");
        }

        public void PassOn() => steps.Add($"pass {name}");

        public void Execute() => steps.Add($"execute {name}");
    }
}
