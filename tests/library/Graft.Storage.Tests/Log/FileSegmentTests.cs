using Graft.Storage.Tests.Disks;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>Tests how the log writes and reuses its segments on a real disk.</summary>
public sealed class FileSegmentTests : IDisposable
{
    private static readonly LogOptions LargeSegments = Options with { SegmentBytes = 8 << 20, CacheBytes = 16 << 20 };

    private readonly TemporaryDirectory _directory = new();
    private readonly FaultyCalls _calls = new() { HasDirectHandles = true };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void A_batch_is_written_directly_and_then_fsynced()
    {
        using WriteAheadLog log = Open(new FileDisk(_directory.Path, _calls));
        log.Append(G, term: 1, first: 1, last: 1);
        _calls.Made.Clear();

        log.WriteUnflushed(Entry(1, 2));
        Assert.Empty(_calls.Made);
        log.Flush();

        // The last call checks that the segment is still in the data directory.
        Assert.Equal([nameof(_calls.Write), nameof(_calls.Flush), nameof(_calls.Exists)], _calls.Made);
    }

    [Fact]
    public void A_failed_direct_write_fails_the_log_and_loses_no_earlier_entry()
    {
        using (WriteAheadLog log = Open(new FileDisk(_directory.Path, _calls)))
        {
            log.Append(G, term: 1, first: 1, last: 3);
            log.WriteUnflushed(Entry(1, 4));
            _calls.Fail(nameof(_calls.Write), FaultyCalls.EIO);

            Assert.Throws<StorageFailedException>(() => log.Flush());
            Assert.Throws<StorageFailedException>(() => log.Flush());
        }

        using WriteAheadLog reopened = Open(new FileDisk(_directory.Path));
        Assert.Equal(3, reopened.ReadAll(G, 1, 3).Count);
        Assert.All(_calls.Opened, static handle => Assert.True(handle.IsClosed));
    }

    [Theory]
    [InlineData((2 << 20) + (64 << 10), 3)]
    [InlineData((2 << 20) + (4 << 10), 33)]
    public void A_spare_is_zeroed_directly_if_its_size_suits_every_device(int bytes, int writes)
    {
        Assert.SkipWhen(_calls.PiecesMax == 1, "Requires vectored writes, which Windows lacks.");
        var spares = new SparePool(CreateLogDisk(_calls), "log", bytes);

        Assert.True(spares.TryMake());

        Assert.Equal(writes, _calls.Made.Count(static call => call == nameof(_calls.Write)));
        Assert.Equal(new byte[bytes], File.ReadAllBytes(Assert.Single(Directory.GetFiles(_directory["log"]))));
        Assert.All(_calls.Opened, static handle => Assert.True(handle.IsClosed));
    }

    [Fact]
    public void The_real_disk_accepts_the_alignment_of_a_spare()
    {
        var spares = new SparePool(CreateLogDisk(SystemCalls.Current), "log", 3 << 19);

        Assert.True(spares.TryMake());

        Assert.Equal(new byte[3 << 19], File.ReadAllBytes(Assert.Single(Directory.GetFiles(_directory["log"]))));
    }

    [Fact]
    public void A_spare_whose_direct_write_finds_the_disk_full_is_deleted()
    {
        var spares = new SparePool(CreateLogDisk(_calls), "log", 2 << 20);
        Assert.True(spares.Prepare(wanted: 1));
        _calls.Fail(nameof(_calls.Write), FaultyCalls.ENOSPC);

        Assert.False(spares.TryMake());

        Assert.True(spares.IsFull);
        Assert.Empty(Directory.GetFiles(_directory["log"]));
        Assert.All(_calls.Opened, static handle => Assert.True(handle.IsClosed));
    }

    [Fact]
    public void A_log_that_closes_while_it_zeroes_a_spare_leaves_no_file_open()
    {
        using (var log = WriteAheadLog.Open(new FileDisk(_directory.Path, _calls), LargeSegments))
        {
            Assert.True(log.Maintain());
        }

        Assert.All(_calls.Opened, static handle => Assert.True(handle.IsClosed));
    }

    [Fact]
    public void Each_step_of_zeroing_between_two_batches_counts_as_progress()
    {
        int steps = 0;
        var options = new LogWriterOptions { Watch = new FlushWatch(TimeProvider.System) { Stepped = () => steps++ } };
        var writer = new BatchWriter(WriteAheadLog.Open(new MemoryDisk(), LargeSegments), options, TimeProvider.System);
        var write = new LogWrite();
        write.Begin(G);
        write.Add(Entry(1, 1, size: 1 << 20));
        writer.Submit(write, new Writer.Told());
        Assert.True(writer.Write());
        writer.Flush();

        writer.KeepReady();

        Assert.Equal(2, steps);
        writer.Close();
    }

    [Fact]
    public void Segments_that_a_compaction_retires_are_reused_instead_of_zeroing_new_ones()
    {
        var disk = new FileDisk(_directory.Path);
        Assert.SkipWhen(disk.MeasureFreeBytes() < 2 * SparePool.FreeBytesMin, "The disk has too little free space.");
        using WriteAheadLog log = Open(disk);
        log.Append(G, term: 1, first: 1, last: 250, size: 4000);
        log.MaintainAll();

        log.Commit(Compaction(G, term: 1, index: 250));
        log.Append(G, term: 1, first: 251, last: 251);

        Assert.Equal(3 + 8, disk.ListFiles("log").Count(SparePool.IsSpare));
    }

    private FileDisk CreateLogDisk(ISystemCalls calls)
    {
        Directory.CreateDirectory(_directory["log"]);
        return new FileDisk(_directory.Path, calls);
    }
}
