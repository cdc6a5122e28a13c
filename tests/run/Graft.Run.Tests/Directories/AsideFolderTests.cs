using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Testing;

namespace Graft.Run.Tests.Directories;

public sealed class AsideFolderTests : IDisposable
{
    private readonly string _home;
    private readonly WallClock _clock = new();
    private readonly List<string> _log = [];
    private readonly LinuxLocalTree _tree;
    private readonly AsideFolder _aside;

    public AsideFolderTests()
    {
        Prerequisite.RequireLinuxX64();
        _home = Directory.CreateTempSubdirectory("graft-aside-").FullName;
        _tree = new LinuxLocalTree([new ProgramRoot("data", Path.Join(_home, "data"))]);
        _aside = new AsideFolder(_home, _clock, (message, _) => _log.Add(message));
    }

    private string Folder => Path.Join(_home, "aside");

    public void Dispose()
    {
        _tree.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    [InlineData(86_400)]
    [InlineData(-3_600)]
    public void Repeated_crashes_leave_the_oldest_and_the_newest_copy_of_each_path(int secondsBetweenCrashes)
    {
        for (int crash = 1; crash <= 12; crash++)
        {
            Crash(crash, crash is 4 or 5 or 6 ? ["db/table", "upload"] : ["db/table"]);
            _clock.Now += TimeSpan.FromSeconds(secondsBetweenCrashes);
        }

        Assert.Equal(["db/table 1", "db/table 12", "upload 4", "upload 6"], ListCopies());
        Assert.Equal(4, Directory.GetDirectories(Folder).Length);
        Assert.Equal(11, _log.Count(line => line.StartsWith($"Deleted {Folder}/", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_copies_of_an_earlier_release_are_never_pruned()
    {
        foreach (int number in (int[])[1, 2, 3])
        {
            Write($"aside/20260131T120{number}Z-unconfirmed/data/table", number);
        }

        Array.ForEach([4, 5, 6], number => Crash(number, "table"));

        Assert.Equal(["table 1", "table 2", "table 3", "table 4", "table 6"], ListCopies());
    }

    [Fact]
    public void A_database_is_kept_as_long_as_its_WAL()
    {
        Crash(1, "app.db");
        Crash(2, "app.db", "app.db-wal");
        Crash(3, "app.db", "app.db-wal");
        Crash(4, "app.db", "app.db-wal");
        Crash(5, "app.db");

        Assert.Equal(["app.db 1", "app.db 2", "app.db 4", "app.db 5", "app.db-wal 2", "app.db-wal 4"], ListCopies());
    }

    [Fact]
    public void Outside_changes_renamed_directories_and_the_targets_of_links_are_never_pruned()
    {
        string outside = Directory.CreateDirectory(Path.Join(_home, "outside")).FullName;
        File.WriteAllText(Path.Join(outside, "file"), "0");
        for (int number = 1; number <= 4; number++)
        {
            Write("data/edited", number);
            _aside.Add(_tree, TreePath.Of("data/edited"), isUnconfirmed: false);
            Write($"aside/keep{number}-unconfirmed/data/saved", number);
            File.CreateSymbolicLink(Path.Join(_home, "data/link"), outside);
            _aside.Add(_tree, TreePath.Of("data/link"), isUnconfirmed: true);
            _aside.EndPass();
        }

        Assert.Equal(4, Directory.GetFiles(Folder, "edited", SearchOption.AllDirectories).Length);
        Assert.Equal(4, Directory.GetFiles(Folder, "saved", SearchOption.AllDirectories).Length);
        Assert.Equal(2, Directory.GetFileSystemEntries(Folder, "link", SearchOption.AllDirectories).Length);
        Assert.Single(Directory.GetFiles(outside));
    }

    [Fact]
    public void A_link_to_a_moved_directory_and_the_empty_directories_of_a_kept_copy_stay()
    {
        Crash(1, "mail/cur/message");
        Crash(2, "moved");
        string empty = Directory.CreateDirectory($"{Folder}/20260131T1200Z-unconfirmed/data/mail/new").FullName;
        string link = $"{Folder}/20260131T1200Z-2-unconfirmed";
        Directory.Move(link, Path.Join(_home, "moved"));
        File.CreateSymbolicLink(link, Path.Join(_home, "moved"));

        new AsideFolder(_home, _clock, (message, _) => _log.Add(message)).EndPass();

        Assert.Equal((true, true), (Directory.Exists(empty), Directory.Exists(link)));
    }

    [Fact]
    public void A_copy_from_another_file_system_replaces_the_rest_of_an_interrupted_one()
    {
        Assert.SkipUnless(Directory.Exists("/dev/shm"), "This machine has no /dev/shm.");
        DirectoryInfo other = Directory.CreateDirectory($"/dev/shm/{Path.GetFileName(_home)}-source");
        try
        {
            using var source = new LinuxLocalTree([new ProgramRoot("data", other.FullName)], isReplicated: false);
            Write("aside/.incomplete", "part");
            File.WriteAllText(Path.Join(other.FullName, "table"), "whole");
            Assert.SkipWhen(
                _tree.TryRename(TreePath.Of("data/x"), source, TreePath.Of("data/x"))
                    || Linux.Error != FileCalls.OtherDevice,
                "The temporary directory is in /dev/shm."
            );

            _aside.Add(source, TreePath.Of("data/table"), isUnconfirmed: true);

            Assert.False(File.Exists(Path.Join(Folder, ".incomplete")));
            Assert.Equal(["table whole"], ListCopies());
            Assert.Empty(other.GetFiles());
        }
        finally
        {
            other.Delete(recursive: true);
        }
    }

    [Fact]
    public void Only_files_from_another_file_system_need_space()
    {
        Assert.SkipUnless(Directory.Exists("/dev/shm"), "This machine has no /dev/shm.");
        DirectoryInfo other = Directory.CreateDirectory($"/dev/shm/{Path.GetFileName(_home)}-source");
        try
        {
            using var source = new LinuxLocalTree([new ProgramRoot("data", other.FullName)], isReplicated: false);
            other.CreateSubdirectory("videos");
            Write("data/videos/large", "");
            Assert.SkipWhen(
                _tree.TryRename(TreePath.Of("data/x"), source, TreePath.Of("data/x"))
                    || Linux.Error != FileCalls.OtherDevice,
                "The temporary directory is in /dev/shm."
            );
            UnpublishedFile small = new(TreePath.Of("data/small"), 1, 1);
            UnpublishedFile large = new(TreePath.Of("data/videos/large"), 1L << 60, 1);

            _aside.CheckSpace(_tree, [small, large]);
            _aside.CheckSpace(source, [small]);
            IOException refusal = Assert.Throws<IOException>(() => _aside.CheckSpace(source, [small, large]));

            Assert.Contains(Folder, refusal.Message, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(Folder));
        }
        finally
        {
            other.Delete(recursive: true);
        }
    }

    [Fact]
    public void The_notice_has_the_size_of_the_copies_that_are_left()
    {
        for (int crash = 1; crash <= 3; crash++)
        {
            Crash(new string('x', 40_000), "table");
        }

        string pruned = Assert.Single(_aside.Describe().Notes);
        File.Delete(Path.Join(Folder, "20260131T1200Z-unconfirmed/data/table"));
        _aside.Measure();
        string measured = Assert.Single(_aside.Describe().Notes);
        Directory.Delete(Folder, recursive: true);

        Assert.Contains("20260131T1200Z-3-unconfirmed", pruned, StringComparison.Ordinal);
        Assert.Contains("hold 80 KB", pruned, StringComparison.Ordinal);
        Assert.Contains("hold 40 KB", measured, StringComparison.Ordinal);
        Assert.Empty(_aside.Describe().Notes);
    }

    private void Crash(object contents, params string[] paths)
    {
        foreach (string path in paths)
        {
            Write($"data/{path}", contents);
            _aside.Add(_tree, TreePath.Of($"data/{path}"), isUnconfirmed: true);
        }

        _aside.EndPass();
    }

    private void Write(string path, object contents)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Join(_home, path))!);
        File.WriteAllText(Path.Join(_home, path), $"{contents}");
    }

    private string[] ListCopies() =>
        [
            .. Directory
                .GetFiles(Folder, "*", SearchOption.AllDirectories)
                .Select(static file => $"{file.Split("-unconfirmed/data/")[1]} {File.ReadAllText(file)}")
                .Order(StringComparer.Ordinal),
        ];

    private sealed class WallClock : TimeProvider
    {
        internal DateTimeOffset Now { get; set; } = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
