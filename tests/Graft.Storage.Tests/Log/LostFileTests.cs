using Graft.Consensus;

namespace Graft.Storage.Tests;

/// <summary>Tests that a log on a real disk notices what another process does to its files.</summary>
public sealed class LostFileTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-lost-");
    private readonly WriteAheadLog _log;
    private ulong _last;

    public LostFileTests()
    {
        _log = WriteAheadLog.Open(
            new FileDisk(Data),
            new LogOptions
            {
                Cluster = new(1),
                Node = new(1),
                Holder = "test",
                Salt = 1,
                SegmentBytes = 1 << 20,
            }
        );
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
        Directory.Move(Data, $"{Data}.new");
        Directory.CreateSymbolicLink(Data, $"{Data}.new");

        Append();

        Assert.Null(_log.FindLoss());
    }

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
