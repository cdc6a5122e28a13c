using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests the reports that let the node serve a sync without requests to the supervisor.</summary>
[Trait("Tier", "All")]
public sealed class QuietPeriodTests : IDisposable
{
    private const string Interpreter = """
        import os, sys, threading
        def write_and_sync():
            os.pwrite(f, b"abc", 7)
            os.fdatasync(f)
        f = os.open("data/file", os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        os.pwrite(f, bytes(200000), 0)
        later = []
        for line in sys.stdin:
            exec(line)
            os.write(1, b"ok\n")
            if later: later.pop().start()
        """;

    private readonly ProgramFolder _folder = new();
    private readonly QuietWatch _watch;
    private readonly NodeDouble _node;

    public QuietPeriodTests()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        _folder.Options = ["--files", $"data={_folder.Folder}/data", "--track-writes"];
        _node = _folder.StartWith([], "python3", "-B", "-c", Interpreter);
        _watch = new QuietWatch();
        _node.Ask("write_and_sync()");
    }

    public void Dispose()
    {
        _watch.Dispose();
        _node.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void A_node_that_asks_for_no_reports_still_gets_the_ranges_by_request()
    {
        TakeWritten();

        _node.Ask("write_and_sync()");

        Assert.Empty(_node.BarrierBody);
        Assert.Equal([ByteRange.Of(7, 3)], TakeWritten()!);
    }

    [Fact]
    public void The_barrier_of_a_sync_has_the_written_ranges_and_no_reply_repeats_them()
    {
        QuietReport report = HoldSync();

        Assert.Equal((Examine(), true), (report.File, report.AreRangesKnown));
        Assert.Equal(
            [ByteRange.Of(7, 3)],
            MemoryMarshal.Cast<byte, ByteRange>(_node.BarrierBody.AsSpan(QuietReport.Size)).ToArray()
        );
        Assert.Empty(TakeWritten()!);
    }

    [Fact]
    public void A_call_of_another_thread_ends_the_quiet_period()
    {
        // Without a large file, no timer ends the period.
        _node.Ask("os.unlink('data/file'); f = os.open('data/small', os.O_RDWR | os.O_CREAT | os.O_TRUNC)");
        HoldSync();
        Assert.True(_watch.IsQuiet());

        _node.Ask("os.pwrite(f, b'later', 0)");

        Assert.False(_watch.IsQuiet());
    }

    [Fact]
    public void An_outside_write_invalidates_the_ranges_even_if_the_timestamps_stay_the_same()
    {
        QuietReport report = HoldSync();

        using (SafeFileHandle file = File.OpenHandle(FilePath, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            RandomAccess.Write(file, "outside"u8, 100_000);
        }

        Assert.False(_watch.HasAllRanges(report.File));
        Assert.Null(TakeWritten());
    }

    private string FilePath => Path.Join(_folder.Folder, "data/file");

    private QuietReport HoldSync()
    {
        _node.Watch(_watch);
        _ = File.Exists(FilePath) ? TakeWritten() : null;
        _node.HoldBarriers(true);

        // The thread starts after the response, and then nothing else runs.
        _node.Ask("later.append(threading.Thread(target=write_and_sync))");
        _node.WaitFor(() => _node.HeldBarriers > 0);
        QuietReport report = MemoryMarshal.Read<QuietReport>(_node.BarrierBody);
        _watch.Report = report;
        return report;
    }

    private ByteRange[]? TakeWritten() => _node.Request(NodeMessage.TakeWritten, Examine());

    private WrittenRequest Examine()
    {
        FileStatus file = DatabasePath.Examine(System.Text.Encoding.UTF8.GetBytes(FilePath));
        return new WrittenRequest(file.Identity.Device, file.Identity.Number, file.Length, file.ChangedNs);
    }
}
