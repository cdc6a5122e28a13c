namespace Graft.Storage.Tests.Disks;

/// <summary>
/// Tests real system faults with a real process, Graft.DiskProbe, which prints "acknowledged" where a node would
/// respond to its client. A test is skipped, with the reason, if the machine can't produce its fault.
/// </summary>
[Trait("kind", "real-faults")]
[Trait("Tier", "All")]
public sealed class RealFaultTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory] // H01, H06
    [InlineData("EIO", 5)]
    [InlineData("ENOSPC", 28)]
    public async Task Nothing_is_acknowledged_after_a_flush_that_failed(string error, int number)
    {
        string[] lines = await TracedAsync(
            $"fdatasync,fsync:error={error}:when=3",
            "append",
            _directory.Path,
            "5",
            "100"
        );

        Assert.Equal(5, lines.Length);
        Assert.Equal(["acknowledged 1", "acknowledged 2"], lines[..2]);
        Assert.StartsWith("failed: Failed: Could not flush log: ", lines[2], StringComparison.Ordinal);
        Assert.EndsWith($"(errno {number})", lines[2], StringComparison.Ordinal);
        Assert.StartsWith("flush again: Failed: ", lines[3], StringComparison.Ordinal);
        Assert.StartsWith("write again: Failed: ", lines[4], StringComparison.Ordinal);
        Assert.Equal(3, Calls("fdatasync("));
    }

    [Fact]
    public async Task Nothing_is_acknowledged_after_a_flush_of_the_directory_that_failed()
    {
        string[] lines = await TracedAsync("fdatasync,fsync:error=EIO:when=1", "names", _directory.Path);

        Assert.Equal(2, lines.Length);
        Assert.StartsWith("failed: Failed: Could not flush the data directory: ", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("failed: Failed: Could not flush the data directory: ", lines[1], StringComparison.Ordinal);
        Assert.Equal(1, Calls("fsync("));
    }

    [Theory]
    [InlineData("pwritev", 2)] // used for odd records: 1, 3
    [InlineData("pwrite64", 3)] // used for even records: 2, 4
    public async Task A_write_without_space_is_reported_and_not_acknowledged(string call, int acknowledged)
    {
        string[] lines = await TracedAsync($"{call}:error=ENOSPC:when=2", "append", _directory.Path, "9", "100");

        Assert.Equal(
            [
                .. Enumerable.Range(1, acknowledged).Select(i => $"acknowledged {i}"),
                "failed: NoSpace: Could not write log: No space left on device (errno 28)",
                "flush again: succeeded",
                "write again: succeeded",
            ],
            lines
        );
    }

    [Theory]
    [InlineData("fdatasync")]
    [InlineData("pwritev")]
    [InlineData("pwrite64")]
    public async Task An_interrupted_call_is_made_again(string call)
    {
        string[] lines = await TracedAsync($"{call}:error=EINTR:when=1", "append", _directory.Path, "4", "100");

        Assert.Equal(["acknowledged 1", "acknowledged 2", "acknowledged 3", "acknowledged 4"], lines);
        byte[] log = await File.ReadAllBytesAsync(_directory["log"], TestContext.Current.CancellationToken);
        Assert.Equal([.. Enumerable.Range(1, 4).SelectMany(i => Enumerable.Repeat((byte)i, 100))], log);
    }

    [Fact] // H01
    public async Task The_self_test_refuses_a_system_that_swallows_every_flush()
    {
        string[] lines = await TracedAsync("fdatasync:retval=0", "self-test", _directory.Path);

        Assert.StartsWith(
            "An fsync that should have failed reported success",
            Assert.Single(lines),
            StringComparison.Ordinal
        );
    }

    [Fact] // H11
    public async Task A_full_file_system_is_no_space_and_heals_when_space_is_freed()
    {
        string[] lines = await Probe.RunMountingAsync(
            _directory.Path,
            """
            mkdir full && mount -t tmpfs -o size=1m tmpfs full || exit 77
            exec "$@" fill full
            """
        );

        Assert.Equal(
            [
                "failed: NoSpace: Could not write log: No space left on device (errno 28)",
                "write after space was freed: succeeded",
                "flush after space was freed: succeeded",
            ],
            lines
        );
    }

    // Unlike tmpfs, ext4 gets direct writes.
    [Fact]
    public async Task A_log_that_fills_ext4_refuses_writes_until_space_is_freed()
    {
        string[] lines = await Probe.RunMountingAsync(
            _directory.Path,
            """
            mkdir device && truncate -s 32m image && mkfs.ext4 -q -F -m 0 -b 4096 image || exit 77
            mount -o loop image device && mkdir device/data && head -c 9000000 /dev/zero >device/data/filler || exit 77
            exec "$@" fill-log device/data
            """
        );

        Assert.Equal(["full, with 0 incomplete files", "write after space was freed: succeeded"], lines);
    }

    // The file system has 64 MB, backed by only 8 MB of memory. Writes to the page cache succeed, and only the fsync
    // reports the loss. With a journal, the journal itself may be lost.
    [Theory]
    [InlineData("-O ^has_journal")]
    [InlineData("-O has_journal")]
    public async Task A_device_that_loses_writes_fails_the_flush(string format)
    {
        string[] lines = await Probe.RunMountingAsync(
            _directory.Path,
            $"""{OvercommittedDevice(format)} exec "$@" append device 4000 4096"""
        );

        AssertFlushFailed(lines);
    }

    // The second mount reads from the device rather than the cache. Each record is one page, so that it fits entirely
    // or not at all: the loop driver (Linux 6.18) reports a short write to its backing file as complete. Occasionally
    // that hits file system metadata. Such a device is unreadable and proves nothing, so try another.
    [Fact]
    public async Task Records_acknowledged_before_the_device_lost_writes_are_on_the_device()
    {
        for (int device = 0; device < 8; device++)
        {
            string[] lines = await Probe.RunMountingAsync(
                _directory.Path,
                $"""
                mkdir {device} && cd {device}
                {OvercommittedDevice("-O ^has_journal")}
                "$@" append device 4000 4096 && umount device && mount -o remount,size=64m backing || exit 1
                mount -o loop backing/image device || exit 1
                exec "$@" count device 4096
                """
            );

            int acknowledged = AssertFlushFailed(lines[..^1]);
            if (lines[^1].StartsWith("found ", StringComparison.Ordinal))
            {
                Assert.InRange(int.Parse(lines[^1]["found ".Length..], null), acknowledged, acknowledged + 1);
                return;
            }
        }

        Assert.Fail("Of eight devices none kept its file system.");
    }

    private static string OvercommittedDevice(string format) =>
        $"""
            mkdir backing device && mount -t tmpfs -o size=8m tmpfs backing || exit 77
            truncate -s 64m backing/image && mkfs.ext4 -q -F -m 0 -b 4096 {format} backing/image || exit 77
            mount -o loop backing/image device || exit 77

            """;

    private static int AssertFlushFailed(string[] lines)
    {
        int acknowledged = lines.TakeWhile(line => line.StartsWith("acknowledged", StringComparison.Ordinal)).Count();
        Assert.NotEqual(0, acknowledged);
        Assert.Equal(acknowledged + 3, lines.Length);
        Assert.StartsWith("failed: Failed: Could not flush log: ", lines[^3], StringComparison.Ordinal);
        Assert.StartsWith("flush again: Failed: ", lines[^2], StringComparison.Ordinal);
        Assert.StartsWith("write again: Failed: ", lines[^1], StringComparison.Ordinal);
        return acknowledged;
    }

    private Task<string[]> TracedAsync(string injection, params string[] arguments) =>
        Probe.RunTracedAsync(_directory["trace"], injection, arguments);

    private int Calls(string call) =>
        File.ReadLines(_directory["trace"]).Count(line => line.Contains($" {call}", StringComparison.Ordinal));
}
