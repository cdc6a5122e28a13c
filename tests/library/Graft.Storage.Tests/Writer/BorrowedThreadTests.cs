using System.Collections.Concurrent;
using Graft.Testing;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Writer;

/// <summary>
/// Tests that the thread that enqueues a write can also make it durable, while the writer's own thread is idle.
/// </summary>
public sealed class BorrowedThreadTests : IDisposable
{
    private static readonly TimeSpan Patience = HangLimit.Duration;

    private readonly GatedDisk _disk = new(new MemoryDisk());
    private readonly ThreadsTold _told = new();

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void A_write_is_durable_once_its_submitter_has_written_it()
    {
        using LogWriter writer = StartWithoutMarks();

        writer.Enqueue(Write(1), _told);

        Assert.True(writer.TryWrite());
        Assert.Equal([Environment.CurrentManagedThreadId], _told.Threads);
    }

    [Fact]
    public void A_write_submitted_while_another_thread_writes_goes_to_the_writer_thread()
    {
        using LogWriter writer = StartWithoutMarks();
        _disk.Close();
        Thread bringer = Start(() => BringFirst(writer));
        _disk.AwaitFlush(Patience);

        writer.Submit(Write(2), _told);

        Assert.False(writer.TryWrite());
        _disk.Open();
        Assert.True(bringer.Join(Patience));
        Poll.Until(() => _told.Threads.Count == 2);
        int[] threads = [.. _told.Threads];
        Assert.Equal(bringer.ManagedThreadId, threads[0]);
        Assert.DoesNotContain(threads[1], new[] { bringer.ManagedThreadId, Environment.CurrentManagedThreadId });
    }

    [Fact]
    public void An_idle_log_gets_its_mark_though_its_writer_has_slept_through_all_writes()
    {
        WriteAheadLog log = Open(_disk);
        using var writer = new LogWriter(log, new LogWriterOptions { IdleMark = TimeSpan.FromMilliseconds(1) });
        for (ulong index = 1; index <= 3; index++)
        {
            // Check in this order: the writer has marked the last batch, and is idle again.
            Poll.Until(() => !log.WantsMark && writer.IsIdle);
            writer.Enqueue(Write(index), _told);
            Assert.True(writer.TryWrite());
        }

        Poll.Until(() => !log.WantsMark);
    }

    [Fact]
    public void Stopping_waits_for_the_thread_that_writes()
    {
        LogWriter writer = StartWithoutMarks();
        _disk.Close();
        Thread bringer = Start(() => BringFirst(writer));
        _disk.AwaitFlush(Patience);
        int toldBefore = -1;
        Thread stopping = Start(() =>
        {
            writer.Dispose();
            toldBefore = _told.Threads.Count;
        });
        Poll.Until(() => stopping.ThreadState.HasFlag(ThreadState.WaitSleepJoin));

        _disk.Open();

        Assert.True(bringer.Join(Patience) && stopping.Join(Patience));
        Assert.Equal(1, toldBefore);
        using WriteAheadLog again = Open(_disk);
        Assert.Equal((true, 1ul), (again.Recovery.WasClean, again.LastOf(G).Index.Value));
    }

    // Without idle marks, the writer's thread sleeps until it's woken.
    private LogWriter StartWithoutMarks()
    {
        var writer = new LogWriter(Open(_disk), new LogWriterOptions { IdleMark = TimeSpan.FromHours(1) });
        Poll.Until(() => writer.IsIdle);
        return writer;
    }

    private void BringFirst(LogWriter writer)
    {
        writer.Enqueue(Write(1), _told);
        writer.TryWrite();
    }

    private static Thread Start(ThreadStart work)
    {
        var thread = new Thread(work) { IsBackground = true };
        thread.Start();
        return thread;
    }

    private static LogWrite Write(ulong index)
    {
        var write = new LogWrite();
        write.Begin(G);
        write.Add(Entry(1, index));
        return write;
    }

    /// <summary>Records the threads on which writes are reported as durable.</summary>
    private sealed class ThreadsTold : ILogCompletion
    {
        internal ConcurrentQueue<int> Threads { get; } = new();

        void ILogCompletion.Durable(LogWrite write, FlushToken token) =>
            Threads.Enqueue(Environment.CurrentManagedThreadId);

        void ILogCompletion.NoSpace(LogWrite write) =>
            throw new InvalidOperationException("Unexpected out-of-space notification.");

        void ILogCompletion.Failed(LogWrite write, Exception why) =>
            throw new InvalidOperationException("It failed.", why);
    }
}
