using System.Runtime.Versioning;
using Graft.Run.Files;
using Graft.Run.Files.Tests;
using Graft.Run.Supervisor;
using Graft.Testing;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Tests;

public sealed partial class ProgramFilesTests
{
    private string[] FilesOfShop =>
        [.. Directory.GetFiles(_folder.FullName, "shop.db*").Select(Path.GetFileName).Order(StringComparer.Ordinal)!];

    [Fact]
    public async Task A_standby_replaces_its_outdated_database_and_rebuilds_it_without_an_alert()
    {
        await RunHereAsync();
        Write(FilePath + "-shm", "index");
        Write(FilePath + "-wal", "");
        byte[] newer = await CommitAsync();

        StandBy(Open());

        Assert.Equal(["shop.db"], FilesOfShop);
        Assert.Equal(StandbyFile.Text.ToArray(), ReadBytes(FilePath));
        Assert.False(Shop.Exists);
        Make(Open());
        Assert.Equal(newer, ReadBytes(FilePath));
        Assert.Equal(["shop.db"], FilesOfShop);
        Assert.Empty(_told);
    }

    [Fact]
    public async Task The_machine_of_the_last_run_keeps_its_database()
    {
        byte[] page = await RunHereAsync();

        StandBy(Open());

        Assert.Equal(page, ReadBytes(FilePath));
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("empty")]
    [InlineData("identical")]
    public async Task A_standby_that_never_ran_the_application_gets_the_text_file(string state)
    {
        byte[] page = await CommitAsync();
        if (state != "missing")
        {
            WriteBytes(FilePath, state == "empty" ? [] : page);
        }

        StandBy(Open());

        Assert.True(StandbyFile.IsAt(FilePath));
        Assert.Equal(["shop.db"], FilesOfShop);
    }

    [Theory]
    [InlineData(true, ".not-replicated")]
    [InlineData(false, ".before-graft")]
    public async Task A_standby_moves_a_database_with_other_data_aside(bool hasRun, string suffix)
    {
        await (hasRun ? RunHereAsync() : CommitAsync());
        byte[] other = Transaction.DrawFirstPage(_random, 1);
        WriteBytes(FilePath, other);
        Write(FilePath + "-wal", "its last orders");
        await CommitAsync();

        StandBy(Open());

        Assert.True(StandbyFile.IsAt(FilePath));
        Assert.Equal(other, ReadBytes(FilePath + suffix));
        Assert.Equal("its last orders", Read($"{FilePath}{suffix}-wal"));
        Assert.Equal((1, Assert.Single(_told)), Open().DescribeUnreplicated());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_recovery_a_standby_keeps_a_copy_unless_the_cluster_has_the_same(bool isLost)
    {
        byte[] page = await RunHereAsync();

        // A recovery from quorum loss continues the log after a gap.
        _length = 1_000_000_000_000;
        await CommitAsync(page: isLost ? null : page);
        StandBy(Open());

        Assert.True(StandbyFile.IsAt(FilePath));
        Assert.Equal(isLost ? page : null, File.Exists(Aside) ? ReadBytes(Aside) : null);
    }

    [Fact]
    public async Task A_standby_completes_a_move_that_a_crash_interrupted()
    {
        byte[] page = await RunHereAsync();
        Write(Aside + "-wal", "the changes");
        Write(FilePath + ".graft-new", "This is not");
        await CommitAsync();

        StandBy(Open());

        Assert.Equal(["shop.db", "shop.db.not-replicated", "shop.db.not-replicated-wal"], FilesOfShop);
        Assert.Equal(page, ReadBytes(Aside));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_WAL_next_to_the_text_file_is_kept(bool isStandby)
    {
        await RunHereAsync();
        await CommitAsync();
        StandBy(Open());
        Write(FilePath + "-wal", "commits");

        if (isStandby)
        {
            StandBy(Open());
        }
        else
        {
            Make(Open());
        }

        Assert.Equal(("", "commits"), (Read(Aside), Read(Aside + "-wal")));
        Assert.Equal(isStandby, StandbyFile.IsAt(FilePath));
    }

    [Fact]
    public async Task A_database_that_another_process_has_open_stays_and_is_reported()
    {
        byte[] page = await RunHereAsync();
        await CommitAsync();
        using var connection = new OutsideConnection(FilePath);

        string problem = StandBy(Open());

        Assert.Equal(page, ReadBytes(FilePath));
        Assert.EndsWith("has the database open. Stop that process.", problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_does_not_start_while_another_process_uses_a_database_with_other_data()
    {
        await RunHereAsync();
        byte[] other = Transaction.DrawFirstPage(_random, 1);
        WriteBytes(FilePath, other);
        using (new OutsideConnection(FilePath))
        {
            IOException failure = Assert.Throws<IOException>(() => Make(Open()));

            Assert.StartsWith($"{FilePath} is locked", failure.Message, StringComparison.Ordinal);
            Assert.Equal(["shop.db"], FilesOfShop);
        }

        Make(Open());
        Assert.Equal(other, ReadBytes(Aside));
    }

    [Fact]
    public async Task A_reader_of_an_unrecorded_copy_of_the_replica_does_not_block_a_run()
    {
        byte[] page = await CommitAsync();
        WriteBytes(FilePath, page);
        using var connection = new OutsideConnection(FilePath);

        Make(Open());

        Assert.Equal(page, ReadBytes(FilePath));
    }

    [Fact]
    public async Task A_run_keeps_the_files_to_which_an_outside_connection_can_still_commit()
    {
        await RunHereAsync();
        byte[] newer = await CommitAsync();
        using var connection = new OutsideConnection(FilePath);
        using SafeFileHandle wal = File.OpenHandle(FilePath + "-wal", FileMode.Create, FileAccess.Write);
        Assert.Throws<IOException>(() => Open().TryDeleteReplicated(Shop.Name, TestContext.Current.CancellationToken));

        Make(Open());
        await RandomAccess.WriteAsync(wal, "commits"u8.ToArray(), 0, TestContext.Current.CancellationToken);

        Assert.Equal(newer, ReadBytes(FilePath));
        Assert.Equal(("commits", 1), (Read(Aside + "-wal"), Open().DescribeUnreplicated().Count));
    }

    [Fact]
    public void A_write_without_a_lock_is_detected_before_the_replacement()
    {
        Prerequisite.RequireLinuxX64();
        Write(FilePath, "the shop");
        using var locked = new LockedDatabase(FilePath);
        locked.ThrowIfChanged();

        Write(FilePath + "-wal", "commits");

        Assert.Throws<IOException>(locked.ThrowIfChanged);
    }

    [Fact]
    public void A_database_that_changed_after_it_was_examined_is_not_deleted()
    {
        Prerequisite.RequireLinuxX64();
        Write(FilePath, "the shop");
        var stamp = DatabaseStamp.Read(FilePath);
        Write(FilePath + "-wal", "commits");

        Assert.False(LockedDatabase.TryDelete(FilePath, stamp));

        Assert.Equal(["shop.db", "shop.db-wal"], FilesOfShop);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_idle_connection_loses_the_old_file_unless_that_is_also_a_backup(bool isLinked)
    {
        await RunHereAsync();
        await CommitAsync();
        using SafeFileHandle connection = File.OpenHandle(FilePath, share: FileShare.ReadWrite);
        if (isLinked)
        {
            File.CreateHardLink(Path.Join(_folder.FullName, "backup.db"), FilePath);
        }

        StandBy(Open());

        Assert.True(StandbyFile.IsAt(FilePath));
        Assert.Equal(isLinked, HasHeader(connection));

        static bool HasHeader(SafeFileHandle file)
        {
            byte[] header = new byte[FirstPage.Magic.Length];
            return RandomAccess.Read(file, header, 0) == header.Length && FirstPage.Magic.SequenceEqual(header);
        }
    }

    [Fact]
    public async Task The_text_file_is_deleted_before_a_run_that_no_longer_replicates_the_database()
    {
        await CommitAsync();
        StandBy(Open());
        using var files = new ProgramFiles([], _folder.FullName, _boot, _told.Add);
        using PageSource source = _machine.OpenSource();

        files.Make([], source, hasDirectories: false, TestContext.Current.CancellationToken);

        Assert.Empty(FilesOfShop);
    }

    [Fact]
    public async Task A_new_cluster_takes_the_text_file_for_no_file()
    {
        StandbyFile.Create(FilePath);
        var log = new PageLog(new DirectLog(_machine), TimeProvider.System);
        PageRun run = await log.BeginRunAsync(TestContext.Current.CancellationToken);

        await DatabasePlaceholder.CommitMissingAsync(run, _machine.Tree, [Shop]);
        Make(Open());

        Assert.True(DatabasePlaceholder.IsAt(_machine.Tree, Shop.Name));
        Assert.Empty(FilesOfShop);

        // There is nothing to be outdated, and release 0.6.0 couldn't start the application next to the text file.
        StandBy(Open());
        Assert.Empty(FilesOfShop);
    }

    [Theory]
    [InlineData("mirrored", true)]
    [InlineData("not mirrored yet", false)]
    [InlineData("dropped", false)]
    public async Task A_database_in_a_directory_is_replaced_only_while_the_directory_is_mirrored(
        string state,
        bool isReplaced
    )
    {
        const string Name = "data/app.db";
        string path = Path.Join(Directory.CreateDirectory(Path.Join(_folder.FullName, "data")).FullName, "app.db");
        PageRun run = await BeginTreeAsync(Name);
        if (state == "dropped")
        {
            await DroppedRoots.MarkAsync(run, _machine.Tree, []);
        }

        Write(path, "written without replication");
        ProgramFiles files = Open();
        files.Locate = name => Path.Join(_folder.FullName, name);

        StandBy(files, isMirrored: state != "not mirrored yet");

        Assert.Equal("written without replication", Read(isReplaced ? path + ".before-graft" : path));

        // The mirror deletes the text file if the application deletes the database.
        Assert.Equal(isReplaced, files.TryDeleteReplicated(Name, TestContext.Current.CancellationToken));
        Assert.Equal(!isReplaced, File.Exists(path));
    }

    [Theory]
    [InlineData("750", null, "750")]
    [InlineData("755", null, "755")]
    [InlineData(null, null, "700")]
    [InlineData("700", "755", "700")]
    [InlineData("755", "710", "710")]
    [InlineData("700", "1777", "1777")]
    [InlineData(null, "755", "755")]
    [SupportedOSPlatform("linux")]
    public async Task A_databases_directory_is_as_private_as_on_the_last_machine(
        string? first,
        string? second,
        string expected
    )
    {
        Prerequisite.RequireLinuxX64();
        PageRun run = await BeginTreeAsync(Shop.Name);
        string other = Path.Join(_folder.FullName, "other");
        string here = Path.Join(_folder.FullName, "above/here");
        if (first is not null)
        {
            CreateDirectory(other, first);
            Write(Path.Join(other, Shop.Name), "the shop");
            TreeBatch batch = run.NewBatch();
            batch.TryAddAttributes(TreePath.Of(Shop.Name), new EntryAttributes(0x1A4, 0, 0, 0));
            await run.SendAsync(batch);
            ProgramDatabase[] there = [new(Shop.Name, Path.Join(other, Shop.Name))];
            await DatabaseDirectory.TrackAsync(run, _machine.Tree, there, new CancellationToken(canceled: true));

            // The modes must survive a restore from a file system that stores whole seconds.
            Assert.True(_machine.Tree.TryFind(TreePath.Of(Shop.Name), out TreeEntry entry));
            Assert.Equal(0, entry.Attributes.ModifiedNs % 1_000_000_000);
        }

        if (second is not null)
        {
            CreateDirectory(here, second);
        }

        ProgramDatabase[] databases = [new(Shop.Name, Path.Join(here, Shop.Name))];
        using var files = new ProgramFiles(databases, _folder.FullName, _boot, _told.Add);
        using PageSource source = _machine.OpenSource();

        files.Make(databases, source, hasDirectories: false, TestContext.Current.CancellationToken);

        Assert.Equal(expected, ModeOf(here));

        // The test's own directory is a private ancestor on the other machine.
        Assert.True(second is not null || ModeOf(Path.GetDirectoryName(here)!) == "700");

        static string ModeOf(string path) => Convert.ToString((int)File.GetUnixFileMode(path), 8);

        static void CreateDirectory(string path, string mode) =>
            Directory.CreateDirectory(path).UnixFileMode = (UnixFileMode)Convert.ToInt32(mode, 8);
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task A_replicated_directory_ignores_the_mode_that_its_database_had_recorded()
    {
        const string Name = "data/app.db";
        const UnixFileMode Public = (UnixFileMode)0x1ED;
        const long PrivateSeconds = (1 << 21) | 0x1C0;
        Prerequisite.RequireLinuxX64();
        DirectoryInfo data = Directory.CreateDirectory(Path.Join(_folder.FullName, "data"));
        data.UnixFileMode = Public;
        FileOwnership owner = DatabaseOwnership.Examine(data.FullName)!.Value;
        PageRun run = await BeginTreeAsync(Name);
        TreeBatch batch = run.NewBatch();
        batch.TryAddAttributes(
            TreePath.Of(Name),
            new EntryAttributes(0x1A4, owner.User, owner.Group, PrivateSeconds * 1_000_000_000)
        );
        await run.SendAsync(batch);
        ProgramFiles files = Open();
        files.Locate = name => Path.Join(_folder.FullName, name);
        using PageSource source = _machine.OpenSource();

        Assert.Single(files.Make([], source, hasDirectories: true, TestContext.Current.CancellationToken));

        Assert.Equal(Public, File.GetUnixFileMode(data.FullName));
    }

    // Performs a run on this machine, and returns its database.
    private async Task<byte[]> RunHereAsync()
    {
        Prerequisite.RequireLinuxX64();
        byte[] page = await CommitAsync();
        ProgramFiles files = Open();
        Make(files);
        files.LastRun = (long)_machine.Run.Number;
        files.EndRun();
        return page;
    }

    // Begins a run on another machine, in a tree that has one database.
    private async Task<PageRun> BeginTreeAsync(string name)
    {
        var log = new DirectLog(_machine);
        await log.WriteAsync(PageCommand.Switch, TestContext.Current.CancellationToken);
        _length = log.Last;
        await CommitAsync(name);
        var later = new PageLog(new DirectLog(_machine, _length), TimeProvider.System);
        return await later.BeginRunAsync(TestContext.Current.CancellationToken);
    }

    private string StandBy(ProgramFiles files, bool isMirrored = true)
    {
        Prerequisite.RequireLinuxX64();
        var standby = new StandbyDatabases(files, _machine, _ => isMirrored, _told.Add);
        standby.ReplaceAll(TestContext.Current.CancellationToken);
        return standby.Problem;
    }
}
