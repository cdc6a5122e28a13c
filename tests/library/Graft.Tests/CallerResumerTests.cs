using System.Threading.Tasks.Sources;
using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Tests;

/// <summary>Tests where the callers of completed writes resume, and when their next writes are submitted.</summary>
public sealed class CallerResumerTests : IDisposable
{
    private readonly VirtualTime _time = new();
    private readonly DeadlineQueue _deadlines;
    private readonly CallerResumer _resumer;
    private readonly Queue<IThreadPoolWorkItem> _pool = new();
    private readonly List<string> _events = [];
    private readonly Group _group;

    public CallerResumerTests()
    {
        _deadlines = new DeadlineQueue(new NodeClock(_time));
        _resumer = new CallerResumer(_deadlines, _pool.Enqueue);
        _group = new Group("group", _events);
    }

    public void Dispose() => _deadlines.Dispose();

    [Fact]
    public void The_writes_of_prompt_callers_are_submitted_after_the_last_caller()
    {
        var other = new Group("other", _events);
        Complete(() => Write("a", _group), () => Write("b", other), () => Write("c", _group));

        Assert.Single(_pool);
        RunPool();

        Assert.Equal(["a collected", "b collected", "c collected", "group", "other"], _events);
    }

    [Fact]
    public void A_group_is_notified_even_if_no_caller_writes_again()
    {
        Complete(static () => { });

        RunPool();

        Assert.Equal(["group"], _events);
    }

    [Theory]
    [InlineData(7, 0, 0, true)]
    [InlineData(6, 0, 0, false)]
    [InlineData(7, 1, 0, false)]
    [InlineData(7, 0, 1, false)]
    [InlineData(32, 0, 1, false)]
    [InlineData(64, 0, 1, true)]
    public void A_caller_is_prompt_if_it_keeps_writing_and_returning_quickly(
        int score,
        int msBefore,
        int msAfter,
        bool isPrompt
    )
    {
        PendingWrite? next = null;
        PendingWrite write = Awaited(() =>
        {
            Pass(TimeSpan.FromMilliseconds(msBefore));
            next = Write("a", _group);
            Pass(TimeSpan.FromMilliseconds(msAfter));
        });
        write.LoopScore = score;

        _resumer.Resume(write);

        Assert.Equal(["a submitted"], _events);
        Assert.Equal(isPrompt, next!.HasPromptCaller);
    }

    [Fact]
    public void The_time_to_submit_a_write_does_not_count_against_the_caller()
    {
        PendingWrite? next = null;
        PendingWrite write = Awaited(() =>
        {
            Instant begunAt = _deadlines.Now;
            next = Write("a", _group);
            Pass(TimeSpan.FromMilliseconds(1));
            _resumer.ExcludeSubmission(begunAt);
        });

        write.CompleteThrough(_resumer, default);
        RunPool();

        Assert.Equal(1, next!.LoopScore);
    }

    [Fact]
    public void A_blocked_caller_delays_neither_the_other_callers_nor_the_collected_writes()
    {
        Complete(
            () =>
            {
                Write("a", _group);
                Pass(CallerResumer.StallMax * 2);
                Assert.Equal(2, _pool.Count);
                _events.Add("still blocked");
                Write("late", _group);
            },
            () => Write("b", _group),
            () => Write("c", _group)
        );

        RunPool();

        Assert.Equal(
            ["a collected", "group", "still blocked", "late submitted", "b submitted", "c submitted"],
            _events
        );
    }

    [Fact]
    public void A_starved_thread_pool_does_not_keep_a_group_waiting()
    {
        Complete(() => Write("a", _group));

        Pass(CallerResumer.StallMax * 2);

        Assert.Equal(["group"], _events);
    }

    [Fact]
    public void A_second_thread_shares_callers_that_take_long()
    {
        int asked = -1;
        Complete(() => Pass(CallerResumer.ShareAfter), () => asked = _pool.Count, static () => { });

        RunPool();

        Assert.Equal(1, asked);
    }

    [Fact]
    public void A_caller_does_not_see_the_context_that_the_previous_caller_left()
    {
        var local = new AsyncLocal<string>();
        string? seen = "nothing ran";
        Complete(() => local.Value = "secret", () => seen = local.Value);

        RunPool();

        Assert.Null(seen);
    }

    [Fact]
    public void A_write_that_is_not_being_awaited_completes_without_the_thread_pool()
    {
        PendingWrite write = Begin();
        write.LoopScore = CallerResumer.PromptScore;

        Assert.False(write.CompleteThrough(_resumer, default));

        Assert.Equal(ValueTaskSourceStatus.Succeeded, ((IValueTaskSource<WriteResult>)write).GetStatus(token: 0));
        Assert.Empty(_pool);
    }

    [Fact]
    public void Asking_for_a_result_too_early_does_not_return_the_write_to_the_pool()
    {
        var pool = new PendingWritePool();
        PendingWrite write = pool.Rent();
        write.Begin(WriteForm.Command, default, default, Instant.Never, hops: 0);

        Assert.Throws<InvalidOperationException>(() => ((IValueTaskSource<WriteResult>)write).GetResult(token: 0));
        write.Release();

        Assert.NotSame(write, pool.Rent());
    }

    private static PendingWrite Begin()
    {
        PendingWrite write = new PendingWritePool().Rent();
        write.Begin(WriteForm.Command, default, default, Instant.Never, hops: 0);
        return write;
    }

    private static PendingWrite Awaited(Action continuation)
    {
        PendingWrite write = Begin();
        ((IValueTaskSource<WriteResult>)write).OnCompleted(_ => continuation(), null, token: 0, default);
        return write;
    }

    private void Complete(params Action[] continuations)
    {
        List<PendingWrite> writes = [.. continuations.Select(Awaited)];
        foreach (PendingWrite write in writes)
        {
            write.LoopScore = CallerResumer.PromptScore;
            Assert.True(write.CompleteThrough(_resumer, default));
        }

        _resumer.ResumeTogether(writes, _group);
    }

    private PendingWrite Write(string name, Group group)
    {
        PendingWrite write = Begin();
        _events.Add($"{name} {(_resumer.TryCollect(write, group, _deadlines.Now) ? "collected" : "submitted")}");
        return write;
    }

    private void RunPool()
    {
        while (_pool.TryDequeue(out IThreadPoolWorkItem? work))
        {
            work.Execute();
        }
    }

    private void Pass(TimeSpan time)
    {
        bool hasPassed = false;
        using ITimer timer = _time.CreateTimer(_ => hasPassed = true, null, time, Timeout.InfiniteTimeSpan);
        while (!hasPassed)
        {
            _time.MoveToNext().ForEach(static due => due());
        }
    }

    private sealed class Group(string name, List<string> events) : IResumingGroup
    {
        public bool IsWaitingForResumer { get; set; }

        public void EndResuming() => events.Add(name);
    }
}
