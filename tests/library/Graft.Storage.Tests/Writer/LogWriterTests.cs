using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Testing;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Writer;

public sealed class LogWriterTests : IDisposable
{
    private static readonly TimeSpan Patience = HangLimit.Duration;
    private static readonly LogWriterOptions WithoutMarks = new() { IdleMark = Timeout.InfiniteTimeSpan };

    private readonly GatedDisk _disk = new(new MemoryDisk());

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void Writes_submitted_during_a_flush_share_the_next_batch()
    {
        var told = new Told();
        using var writer = new LogWriter(Open(_disk), WithoutMarks);
        BlockNextFlush(writer);
        writer.Submit(Write(1), told);
        _disk.AwaitFlush(Patience);
        for (ulong i = 2; i <= 100; i++)
        {
            writer.Submit(Write(i), told);
        }

        long before = writer.Flushes;
        _disk.Open();

        Assert.Equal(100, told.AwaitDurable(100, Patience));
        Assert.InRange(writer.Flushes - before, 1, 3);
    }

    [Fact]
    public void No_write_completes_before_its_flush_does()
    {
        var told = new Told();
        using var writer = new LogWriter(Open(_disk), WithoutMarks);
        BlockNextFlush(writer);
        writer.Submit(Write(1), told);
        _disk.AwaitFlush(Patience);

        Assert.Equal(0, told.Durable);
        _disk.Open();
        Assert.Equal(1, told.AwaitDurable(1, Patience));
    }

    [Fact]
    public void Stopping_finishes_submitted_writes_and_closes_cleanly()
    {
        var told = new Told();
        using (var writer = new LogWriter(Open(_disk)))
        {
            for (ulong i = 1; i <= 50; i++)
            {
                writer.Submit(Write(i), told);
            }
        }

        Assert.Equal(50, told.Durable);
        using WriteAheadLog again = Open(_disk);
        Assert.True(again.Recovery.WasClean);
        Assert.Equal(50ul, again.LastOf(G).Index.Value);
    }

    [Fact]
    public void A_failed_flush_fails_all_pending_and_later_writes()
    {
        var told = new Told();
        var over = new ConcurrentQueue<StorageFailedException>();
        using var writer = new LogWriter(Open(_disk), WithoutMarks with { OnFailed = over.Enqueue });
        BlockNextFlush(writer);
        writer.Submit(Write(1), told);
        _disk.AwaitFlush(Patience);
        writer.Submit(Write(2), told);
        _disk.FailNextFlush();
        _disk.Open();

        Assert.Equal(2, told.AwaitFailed(2, Patience));
        writer.Submit(Write(3), told);
        Assert.Equal(3, told.AwaitFailed(3, Patience));
        Assert.Equal(0, told.Durable);
        Assert.All(told.Failures, failure => Assert.IsType<StorageFailedException>(failure));
        Assert.Single(over);
    }

    [Fact]
    public void An_invalid_write_does_not_affect_other_writes()
    {
        var told = new Told();
        using var writer = new LogWriter(Open(_disk));
        writer.Submit(Write(1), told);
        writer.Submit(Write(7), told);
        writer.Submit(Write(2), told);

        Assert.Equal(2, told.AwaitDurable(2, Patience));
        Assert.IsType<ArgumentException>(Assert.Single(told.Failures));
    }

    [Fact]
    public void A_payload_modified_after_creation_is_rejected_even_in_a_reused_write()
    {
        var told = new Told();
        byte[] payload = [1, 2, 3, 4];
        var write = new LogWrite();
        using var writer = new LogWriter(Open(_disk));
        write.Begin(G);
        write.Add(StoredEntry.Born(EntryId.Of(1, 1), EntryKind.Command, payload));
        writer.Submit(write, told);
        Assert.Equal(1, told.AwaitDurable(1, Patience));

        write.Begin(G);
        write.Add(StoredEntry.Born(EntryId.Of(1, 2), EntryKind.Command, payload));
        payload[2] ^= 1;
        writer.Submit(write, told);

        Assert.Equal(1, told.AwaitFailed(1, Patience));
        Assert.IsType<ArgumentException>(Assert.Single(told.Failures));
        Assert.Equal(1, told.Durable);
    }

    [Fact]
    public void A_write_during_a_flush_is_readable_at_once_and_durable_after_the_next_flush()
    {
        var told = new Told();
        WriteAheadLog log = Open(_disk);
        log.MaintainAll();
        using var writer = new LogWriter(log, WithoutMarks);
        writer.Submit(Write(1), told);
        told.AwaitDurable(1, Patience);
        BlockNextFlush(writer);
        writer.Submit(Write(2), told);
        _disk.AwaitFlush(Patience);
        writer.Submit(Write(3), told);
        ulong last = log.LastOf(G).Index.Value;
        _disk.Open();

        Assert.Equal(3ul, last);
        Assert.Equal(3, told.AwaitDurable(3, Patience));
        Assert.Equal(3, writer.Flushes);
    }

    [Fact]
    public void An_invalid_write_during_a_flush_fails_once_and_affects_no_others()
    {
        var told = new Told();
        using var writer = new LogWriter(Open(_disk), WithoutMarks);
        writer.Submit(Write(1), told);
        told.AwaitDurable(1, Patience);
        BlockNextFlush(writer);
        writer.Submit(Write(2), told);
        _disk.AwaitFlush(Patience);
        writer.Submit(Write(7), told);
        writer.Submit(Write(3), told);
        _disk.Open();

        Assert.Equal(3, told.AwaitDurable(3, Patience));
        Assert.IsType<ArgumentException>(Assert.Single(told.Failures));
    }

    /// <summary>
    /// Uses small segments, so that they are switched, emptied and reused while other threads stage writes.
    /// </summary>
    [Fact]
    public async Task Many_groups_that_answer_at_once_lose_nothing_and_keep_their_order()
    {
        const int Groups = 60;
        const ulong Entries = 400;
        LogOptions options = Options with { SegmentBytes = 1 << 20 };
        using (var writer = new LogWriter(WriteAheadLog.Open(_disk, options)))
        {
            Chain[] chains =
            [
                .. Enumerable.Range(1, Groups).Select(group => new Chain(writer, new GroupId((ulong)group), Entries)),
            ];
            Parallel.ForEach(chains, chain => chain.Start());
            await Task.WhenAll(chains.Select(chain => chain.Done.Task))
                .WaitAsync(Patience, TestContext.Current.CancellationToken);
        }

        using WriteAheadLog again = WriteAheadLog.Open(_disk, options);
        Assert.True(again.Recovery.WasClean);
        for (ulong group = 1; group <= Groups; group++)
        {
            Assert.Equal(Entries, again.LastOf(new GroupId(group)).Index.Value);
            Assert.Equal(Entries - Chain.Kept, (ulong)again.ReadAll(new GroupId(group), Chain.Kept + 1, Entries).Count);
        }
    }

    // Maintenance and idle marks flush too, and the gate must stop the flush of the test's next write instead.
    private void BlockNextFlush(LogWriter writer)
    {
        Poll.Until(() => writer.IsIdle);
        _disk.Close();
    }

    private static LogWrite Write(ulong index)
    {
        var write = new LogWrite();
        write.Begin(G);
        write.Add(Entry(1, index));
        return write;
    }
}
