using Graft.Consensus;
using Graft.Storage.Tests.Disks;
using Graft.Testing;

namespace Graft.Storage.Tests;

/// <summary>Tests that a log on a real disk notices what another process does to its files.</summary>
public sealed class LostFileTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-lost-");
    private readonly FaultyCalls _calls = new();
    private readonly FileDisk _disk;
    private WriteAheadLog _log;
    private ulong _last;

    public LostFileTests()
    {
        _disk = new FileDisk(Data, _calls);
        _log = Open();
        while (Segments.Length < 2)
        {
            Append(100_000);
        }
    }

    public static bool IsLinux => OperatingSystem.IsLinux();

    private string Data => Path.Join(_root.FullName, "data");

    private string[] Segments =>
        [.. Directory.GetFiles(Path.Join(Data, "log"), "0*.log").Order(StringComparer.Ordinal)];

    public void Dispose()
    {
        _log.Dispose();
        _root.Delete(recursive: true);
    }

    [Theory(Skip = "Requires statx.", SkipUnless = nameof(IsLinux))]
    [InlineData("deleted")]
    [InlineData("moved")]
    [InlineData("replaced")]
    [InlineData("truncated")]
    public void No_write_is_acknowledged_after_the_active_segment_was(string change)
    {
        Action fault = change switch
        {
            "deleted" => () => Directory.Delete(Data, recursive: true),
            "moved" => () => Directory.Move(Data, $"{Data}.old"),
            "replaced" => () => ReplaceWithCopy(Segments[^1]),
            _ => () => File.WriteAllBytes(Segments[^1], []),
        };

        fault();

        Assert.Contains(
            change,
            Assert.Throws<StorageFailedException>(() => Append()).Message,
            StringComparison.Ordinal
        );
        Assert.NotNull(_log.Failure);
    }

    [Theory(Skip = "Requires statx.", SkipUnless = nameof(IsLinux))]
    [InlineData("older segment deleted")]
    [InlineData("older segment overwritten")]
    [InlineData("identity deleted")]
    [InlineData("identity overwritten")]
    [InlineData("active segment overwritten with an older copy")]
    public void The_periodic_check_finds_other_losses(string loss)
    {
        byte[] older = File.ReadAllBytes(Segments[^1]);
        Append(10_000);
        Append(10_000);
        Assert.Null(_log.FindLoss());
        Action fault = loss switch
        {
            "older segment deleted" => () => File.Delete(Segments[0]),
            "older segment overwritten" => () => File.WriteAllBytes(Segments[0], older),
            "identity deleted" => () => File.Delete(Path.Join(Data, "identity")),
            "identity overwritten" => () => File.WriteAllBytes(Path.Join(Data, "identity"), new byte[8192]),
            _ => () => File.WriteAllBytes(Segments[^1], older),
        };

        fault();
        Append();

        Assert.NotNull(_log.FindLoss());
    }

    [Fact(Skip = "Requires statx.", SkipUnless = nameof(IsLinux))]
    public void Changes_that_a_restart_would_survive_are_no_loss()
    {
        ReplaceWithCopy(Path.Join(Data, "identity"));
        File.SetLastWriteTimeUtc(Segments[^1], DateTime.UnixEpoch);
        _calls.InodeOffset++;
        Directory.Move(Data, $"{Data}.new");
        Directory.CreateSymbolicLink(Data, $"{Data}.new");

        Append();

        Assert.Null(_log.FindLoss());
        Assert.Null(_log.FindDamage());
    }

    [Fact]
    public void Without_inode_numbers_no_write_is_acknowledged_after_the_active_segment_was_replaced()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "File.Move can't replace an open file on Windows.");
        _log.Close();
        _calls.InodeOffset = null;
        _log = Open();
        Append();

        ReplaceWithCopy(Segments[^1]);

        Assert.Throws<StorageFailedException>(() => Append());
    }

    [Theory]
    [InlineData(0, 900_000, false)]
    [InlineData(0, 900_000, true)]
    [InlineData(1, 0, false)]
    [InlineData(1, 50_000, false)]
    [InlineData(1, 50_000, true)]
    public void A_changed_byte_is_reported_until_it_is_put_back(int segment, int offset, bool isReopened)
    {
        if (isReopened)
        {
            _log.Close();
            _log = Open();
        }

        Assert.Null(_log.FindDamage());
        Append();

        Flip(Segments[segment], offset);

        Assert.NotNull(_log.FindDamage());
        Assert.NotNull(_log.FindDamage());
        Flip(Segments[segment], offset);
        Assert.Null(_log.FindDamage());
    }

    [Fact]
    public void A_snapshot_is_lost_if_its_content_changes_but_not_if_its_metadata_does()
    {
        var store = SnapshotStore.Open(_disk, new ClusterId(1), []);
        using (SnapshotWriter writer = store.Create(new(1), new(EntryId.Of(1, 1), Membership.Of(1), new(1))))
        {
            writer.Write(new byte[1000]);
            writer.Complete();
        }

        string path = Directory.GetFiles(Path.Join(Data, "snapshots"), "*", SearchOption.AllDirectories).Single();

        ReplaceWithCopy(path);
        Assert.Empty(store.FindLost());
        Flip(path, 500);
        Assert.Single(store.FindLost());
    }

    [Theory]
    [InlineData(nameof(FaultyCalls.CheckAccess), FaultyCalls.EACCES, true)]
    [InlineData(nameof(FaultyCalls.CheckAccess), FaultyCalls.EROFS, true)]
    [InlineData(nameof(FaultyCalls.CreateUnnamed), FaultyCalls.ENOSPC, true)]
    [InlineData(nameof(FaultyCalls.CreateUnnamed), FaultyCalls.EINVAL, false)]
    public void A_directory_that_takes_no_new_file_is_an_obstacle(string call, int error, bool isObstacle)
    {
        Assert.Null(_disk.Tracked.FindObstacle(["missing"], mayBeFull: false));

        _calls.Fail(call, error);

        Assert.Equal(isObstacle, _disk.Tracked.FindObstacle([], mayBeFull: false) is not null);
    }

    [Fact]
    public void A_spare_segment_that_cannot_be_opened_is_an_obstacle()
    {
        string spare = Path.Join(Data, "log", "spare-ffff");
        File.WriteAllBytes(spare, []);
        Assert.Null(_disk.Tracked.FindObstacle([], mayBeFull: false));

        _calls.DeniedPath = spare;

        Assert.Contains(spare, _disk.Tracked.FindObstacle([], mayBeFull: false), StringComparison.Ordinal);
    }

    // The file system's clock may not have ticked since the last write.
    private static void Flip(string path, int offset)
    {
        byte[] bytes = SharedFile.Read(path);
        bytes[offset] ^= 1;
        SharedFile.Write(path, bytes);
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
    }

    private WriteAheadLog Open() =>
        WriteAheadLog.Open(
            _disk,
            new LogOptions
            {
                Cluster = new(1),
                Node = new(1),
                Holder = "test",
                Salt = 1,
                SegmentBytes = 1 << 20,
            }
        );

    private static void ReplaceWithCopy(string path)
    {
        File.Copy(path, $"{path}.copy");
        File.Move($"{path}.copy", path, overwrite: true);
    }

    private void Append(int bytes = 10)
    {
        var write = new LogWrite();
        write.Begin(new GroupId(1));
        write.Add(StoredEntry.Born(EntryId.Of(1, ++_last), EntryKind.Command, new byte[bytes]));
        StageOutcome outcome;
        do
        {
            outcome = _log.Stage(write);
            _log.Write();
            _log.Flush();
        } while (outcome == StageOutcome.BatchFull);
    }
}
