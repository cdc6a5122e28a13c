using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Run.Files.Tests;
using Graft.Testing;

namespace Graft.Run.Tests;

/// <summary>Tests how existing files on a machine are handled when the application starts there.</summary>
public sealed partial class ProgramFilesTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-files-");
    private readonly List<string> _told = [];
    private readonly PageStateMachine _machine;
    private readonly SeededRandom _random = new(1);
    private readonly List<ProgramFiles> _opened = [];
    private MachineBoot _boot = new(new Guid(1, 0, 0, new byte[8]), DateTimeOffset.UnixEpoch);
    private ulong _length;

    public ProgramFilesTests() =>
        _machine = new PageStateMachine(
            new PageOptions { Directory = Path.Join(_folder.FullName, "pages"), Inline = true },
            TimeProvider.System
        );

    private string FilePath => Path.Join(_folder.FullName, "shop.db");

    private string Aside => FilePath + ".not-replicated";

    private ProgramDatabase Shop => new("shop.db", FilePath);

    public async ValueTask InitializeAsync() =>
        await _machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), ProgramNode.Pages));

    public async ValueTask DisposeAsync()
    {
        _opened.ForEach(static files => files.Dispose());
        await _machine.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void A_program_begins_with_the_file_that_is_there_if_the_log_has_none()
    {
        Write(FilePath, "the shop");
        ProgramFiles files = Open();

        Assert.Empty(Make(files));
        Assert.Equal("the shop", Read(FilePath));
    }

    [Fact]
    public async Task A_file_that_was_here_before_the_cluster_had_one_is_moved_aside_whole()
    {
        byte[] page = await CommitAsync();
        Write(FilePath, "another shop");
        Write(FilePath + "-wal", "its last orders");
        ProgramFiles files = Open();

        Assert.Equal([Shop.RealPath], Make(files));

        Assert.Equal(page, ReadBytes(FilePath));
        Assert.Equal("another shop", Read(FilePath + ".before-graft"));
        Assert.Equal("its last orders", Read(FilePath + ".before-graft-wal"));
        Assert.Contains("shop.db.before-graft", Assert.Single(_told), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/srv/shop.db", ".before-graft", true)]
    [InlineData("/srv/shop.db", ".before-graft-2", true)]
    [InlineData("/srv.before-graft/shop.db", ".not-replicated", false)]
    public void Only_a_file_from_before_the_cluster_is_described_as_usually_safe_to_delete(
        string path,
        string suffix,
        bool expected
    )
    {
        string message = SetAsideFiles.Describe(new SetAsideFile(path + suffix, CopyOf: null));

        Assert.Equal(expected, message.Contains("which you can delete", StringComparison.Ordinal));
        Assert.Equal(
            expected,
            message.Contains("replaces all of the cluster's current data", StringComparison.Ordinal)
        );
        Assert.Contains(SetAsideFiles.RestoreCommand(path, path + suffix), message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Files_built_from_the_log_are_rebuilt_without_keeping_a_copy()
    {
        await CommitAsync();
        Make(Open());
        byte[] newer = await CommitAsync();

        ProgramFiles files = Open();
        Make(files);

        Assert.Equal(newer, ReadBytes(FilePath));
        Assert.Empty(Directory.GetFiles(_folder.FullName, "shop.db.*-*"));
    }

    [Fact]
    public async Task The_file_that_a_cluster_began_with_is_kept_until_the_log_has_it()
    {
        Write(FilePath, "the shop");
        Make(Open());

        // The run ended before its first commit, and another machine started with its own file.
        await CommitAsync();
        Make(Open());
        Assert.Equal("the shop", Read(FilePath + ".before-graft"));
    }

    [Fact]
    public async Task An_adopted_file_is_replaced_once_the_log_has_it()
    {
        ProgramFiles files = Open();
        Make(files);
        await CommitHereAsync(files);
        files.EndRun();

        byte[] newer = await CommitAsync();
        Make(Open());

        Assert.Equal(newer, ReadBytes(FilePath));
        Assert.Empty(_told);
    }

    [Fact]
    public async Task A_file_that_changed_while_the_node_was_stopped_is_moved_aside_and_reported_until_it_is_deleted()
    {
        byte[] replicated = await CommitAsync();
        Make(Open());
        byte[] changed = Transaction.DrawFirstPage(_random, 1);
        WriteBytes(FilePath, changed);

        ProgramFiles files = Open();
        Make(files);

        Assert.Equal(replicated, ReadBytes(FilePath));
        Assert.Equal(changed, ReadBytes(Aside));
        Assert.Equal((1, _told[^1]), files.DescribeUnreplicated());
        Assert.Equal((1, _told[^1]), Open().DescribeUnreplicated());
        Assert.Contains($".restore file:{Aside}?mode=rw", _told[^1], StringComparison.Ordinal);
        File.Delete(Aside);
        Assert.Equal((0, ""), Open().DescribeUnreplicated());
    }

    [Fact]
    public async Task A_second_change_does_not_overwrite_the_first_one()
    {
        await CommitAsync();
        foreach (string text in (string[])["first", "second"])
        {
            Make(Open());
            Write(FilePath, text);
        }

        Make(Open());

        Assert.Equal(("first", "second"), (Read(Aside), Read(Aside + "-2")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_crash_leaves_no_copy_whether_or_not_the_program_completed_its_last_commit(bool isCompleted)
    {
        await CommitAsync();
        ProgramFiles files = Open();
        Make(files);
        await CommitHereAsync(files);
        await CommitHereAsync(files, isCompleted);

        await CommitAsync();
        Make(Open());

        Assert.Empty(_told);
    }

    [Fact]
    public async Task A_file_whose_last_commit_was_undone_after_a_clean_stop_is_kept()
    {
        byte[] before = await CommitAsync();
        ProgramFiles files = Open();
        Make(files);
        await CommitHereAsync(files);
        files.EndRun();
        WriteBytes(FilePath, before);

        Make(Open());

        Assert.Equal(before, ReadBytes(Aside));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_torn_by_a_power_failure_is_kept_only_if_it_was_touched_after_the_boot(bool isTouched)
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && RuntimeInformation.OSArchitecture == Architecture.X64,
            "graft run requires Linux on x64."
        );
        await CommitAsync();
        Make(Open());
        Write(FilePath, "torn");
        Write(FilePath + "-wal", "torn too");
        _boot = new MachineBoot(
            new Guid(2, 0, 0, new byte[8]),
            isTouched ? DateTimeOffset.MinValue : DateTimeOffset.MaxValue
        );

        Make(Open());

        Assert.Equal((isTouched, isTouched), (File.Exists(Aside), File.Exists(Aside + "-wal")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_of_version_0_2_is_kept_only_if_it_differs_from_the_log(bool differs)
    {
        WriteBytes(FilePath, await CommitAsync());
        Write(Path.Join(_folder.FullName, "program-files"), $"{FilePath}\n");
        if (differs)
        {
            await CommitAsync();
        }

        Make(Open());

        Assert.Equal(differs, File.Exists(Aside));
    }

    [Fact]
    public async Task A_move_that_a_crash_interrupted_is_completed()
    {
        await CommitAsync();
        Make(Open());
        Write(Aside + "-wal", "the changes");

        Make(Open());

        Assert.True(File.Exists(Aside));
        Assert.Equal("the changes", Read(Aside + "-wal"));
    }

    [Fact]
    public async Task A_link_is_kept_and_its_target_is_moved_aside()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Creating links needs a privilege.");
        byte[] page = await CommitAsync();
        string target = Path.Join(_folder.FullName, "real.db");
        Write(target, "another shop");
        File.CreateSymbolicLink(FilePath, "real.db");

        Make(Open());

        Assert.Equal("real.db", new FileInfo(FilePath).LinkTarget);
        Assert.Equal(page, ReadBytes(target));
        Assert.Equal("another shop", Read(target + ".before-graft"));
    }

    [Fact]
    public async Task A_relative_link_in_a_linked_directory_is_resolved_as_the_program_resolves_it()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Creating links needs a privilege.");
        byte[] page = await CommitAsync();
        string site = Path.Join(_folder.FullName, "a/site");
        Directory.CreateDirectory(Path.Join(site, "releases/5"));
        Directory.CreateSymbolicLink(Path.Join(site, "current"), "releases/5");
        File.CreateSymbolicLink(Path.Join(site, "releases/5/shop.db"), "../../shared/shop.db");
        ProgramDatabase[] databases = [new("shop.db", Path.Join(site, "current/shop.db"))];
        using var files = new ProgramFiles(databases, _folder.FullName, _boot, _told.Add);
        using PageSource source = _machine.OpenSource();

        files.Make(databases, source, hasDirectories: true, TestContext.Current.CancellationToken);

        Assert.Equal(page, ReadBytes(Path.Join(site, "shared/shop.db")));
    }

    [Theory]
    [InlineData("crash")]
    [InlineData("exit")]
    [InlineData("foreign")]
    [InlineData("later")]
    public async Task A_file_with_a_hot_journal_is_kept_unless_the_run_left_it(string end)
    {
        Prerequisite.RequireLinuxX64();
        await CommitAsync();
        ProgramFiles files = Open();
        Make(files);
        Write(FilePath + "-journal", "hot");
        Write(FilePath, "half of a transaction");
        if (end == "foreign")
        {
            files.MarkForeign(Shop.Name);
        }

        if (end != "crash")
        {
            files.EndRun();
        }

        if (end == "later")
        {
            File.SetLastWriteTimeUtc(
                Path.Join(_folder.FullName, "program-digests", Shop.Name),
                new DateTime(2020, 1, 1)
            );
        }

        Make(Open());

        Assert.Equal(end is "foreign" or "later", File.Exists(Aside + "-journal"));
        Assert.False(File.Exists(FilePath + "-journal"));
    }

    [Fact]
    public async Task A_journal_with_a_zeroed_header_is_no_reason_to_keep_a_file()
    {
        await CommitAsync();
        Make(Open());
        WriteBytes(FilePath + "-journal", [.. new byte[28], 1, 2, 3]);
        await CommitAsync();

        Make(Open());

        Assert.Empty(_told);
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task A_rebuilt_file_keeps_its_mode()
    {
        Prerequisite.RequireLinuxX64();
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupWrite;
        await CommitAsync();
        Make(Open());
        File.SetUnixFileMode(FilePath, Mode);

        Make(Open());

        Assert.Equal(Mode, File.GetUnixFileMode(FilePath));
    }

    [Fact]
    public async Task A_database_in_a_replicated_directory_is_rebuilt_and_can_be_deleted_while_unchanged()
    {
        const string Name = "data/users/1.db";
        string path = Path.Join(_folder.FullName, Name);
        var log = new DirectLog(_machine);
        await log.WriteAsync(PageCommand.Switch, TestContext.Current.CancellationToken);
        _length = log.Last;
        byte[] page = await CommitAsync(Name);
        ProgramFiles files = Open();
        files.Locate = name => Path.Join(_folder.FullName, name);

        Assert.Single(Make(files));
        files.EndRun();

        Assert.Equal(page, ReadBytes(path));
        Write(path, "changed");
        Assert.False(files.TryDeleteReplicated(Name, TestContext.Current.CancellationToken));
        WriteBytes(path, page);
        Assert.True(files.TryDeleteReplicated(Name, TestContext.Current.CancellationToken));
        Assert.False(File.Exists(path));
    }

    [Theory]
    [InlineData("changed", true)]
    [InlineData("unchanged", false)]
    [InlineData("outdated", false)]
    [InlineData("created later", false)]
    public async Task A_file_is_newer_only_if_it_continues_the_replicated_version(string state, bool isNewer)
    {
        Prerequisite.RequireLinuxX64();
        const string Name = "data/app.db";
        string path = Path.Join(_folder.FullName, Name);
        var log = new DirectLog(_machine);
        await log.WriteAsync(PageCommand.Switch, TestContext.Current.CancellationToken);
        _length = log.Last;
        byte[] page = await CommitAsync(Name);
        ProgramFiles files = Open();
        files.Locate = name => Path.Join(_folder.FullName, name);
        Make(files);
        files.EndRun();
        Assert.SkipWhen(
            FileCalls.ReadCreationTime(System.Text.Encoding.UTF8.GetBytes(path)) is null,
            "The file system doesn't record creation times."
        );

        WriteBytes(path, state == "unchanged" ? page : Transaction.DrawFirstPage(_random, 1));
        if (state == "outdated")
        {
            await CommitAsync(Name);
        }
        else if (state == "created later")
        {
            string record = Directory.GetFiles(Path.Join(_folder.FullName, "program-digests")).Single();
            File.SetLastWriteTimeUtc(record, DateTime.UnixEpoch);
        }

        Assert.Equal(isNewer, files.TryPrepareImport(Name, _machine.Tree, TestContext.Current.CancellationToken));

        // An import that failed is repeated, and must not save another copy.
        Assert.Equal(isNewer, files.TryPrepareImport(Name, _machine.Tree, TestContext.Current.CancellationToken));
        Assert.Equal(isNewer ? 1 : 0, Directory.GetFiles(_folder.FullName, "*.replaced*").Length);
        string saved = Path.Join(_folder.FullName, "app.db.replaced");
        Assert.Equal(isNewer ? page : null, File.Exists(saved) ? ReadBytes(saved) : null);
        Assert.Equal(isNewer, files.DescribeUnreplicated().Notes.Contains(saved, StringComparison.Ordinal));

        // Only a completed import is reported as such, also after a restart.
        Assert.Equal((isNewer, false), (IsReported("started to import"), IsReported("has replaced")));
        files.ConfirmImport(Name);
        Assert.Equal((false, isNewer), (IsReported("started to import"), IsReported("has replaced")));
        files.TryPrepareImport(Name, _machine.Tree, TestContext.Current.CancellationToken);
        Assert.False(IsReported("has replaced"));

        bool IsReported(string text) => Open().DescribeUnreplicated().Notes.Contains(text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "app.db.replaced-2")]
    [InlineData(true, "app.db.replaced")]
    public async Task The_alert_for_a_saved_copy_names_its_database(bool isFirstCopyDeleted, string secondCopy)
    {
        Prerequisite.RequireLinuxX64();
        Assert.SkipWhen(
            FileCalls.ReadCreationTime(System.Text.Encoding.UTF8.GetBytes(_folder.FullName)) is null,
            "The file system doesn't record creation times."
        );
        var log = new DirectLog(_machine);
        await log.WriteAsync(PageCommand.Switch, TestContext.Current.CancellationToken);
        _length = log.Last;
        await CommitAsync("data/b/app.db", await CommitAsync("data/a/app.db"));
        ProgramFiles files = Open();
        files.Locate = Locate;
        Make(files);
        files.EndRun();

        Import("data/a/app.db");
        if (isFirstCopyDeleted)
        {
            File.Delete(Locate("app.db.replaced"));
        }

        Import("data/b/app.db");

        Assert.Contains(Command("data/a/app.db", "app.db.replaced"), _told[0], StringComparison.Ordinal);
        Assert.Contains(Command("data/b/app.db", secondCopy), _told[1], StringComparison.Ordinal);
        Assert.Equal(_told.Skip(isFirstCopyDeleted ? 1 : 0), Open().DescribeUnreplicated().Notes.Split('\n'));

        string Locate(string name) => Path.Join(_folder.FullName, name);

        string Command(string name, string copy) => SetAsideFiles.RestoreCommand(Locate(name), Locate(copy));

        void Import(string name)
        {
            WriteBytes(Locate(name), Transaction.DrawFirstPage(_random, 1));
            Assert.True(files.TryPrepareImport(name, _machine.Tree, TestContext.Current.CancellationToken));
        }
    }

    [Fact]
    public async Task A_file_is_rebuilt_only_if_it_differs_from_the_replicated_pages()
    {
        Prerequisite.RequireLinuxX64();
        await CommitAsync();
        ProgramFiles files = Open();
        Make(files);
        files.EndRun();
        File.SetLastWriteTimeUtc(FilePath, DateTime.UnixEpoch);

        Assert.Equal([Shop.RealPath], Make(files));

        Assert.Equal(DateTime.UnixEpoch, File.GetLastWriteTimeUtc(FilePath));
        files.EndRun();
        Write(FilePath + "-shm", "of an outside connection");
        Make(files);
        Assert.NotEqual(DateTime.UnixEpoch, File.GetLastWriteTimeUtc(FilePath));
        Assert.False(File.Exists(FilePath + "-shm"));
        files.EndRun();
        byte[] newer = await CommitAsync();
        Make(files);
        Assert.Equal(newer, ReadBytes(FilePath));
        Assert.Empty(_told);
    }

    [Fact]
    public async Task A_missing_database_gets_a_placeholder_in_the_cluster_but_no_file()
    {
        var log = new PageLog(new DirectLog(_machine), TimeProvider.System);
        PageRun run = await log.BeginRunAsync(TestContext.Current.CancellationToken);

        await DatabasePlaceholder.CommitMissingAsync(run, _machine.Tree, [Shop]);

        Assert.Equal([TreePath.Of(Shop.Name)], _machine.Tree.ListDatabases());
        Assert.Empty(Make(Open()));
        Assert.False(File.Exists(FilePath));
    }

    private static void WriteBytes(string path, byte[] bytes) => File.WriteAllBytes(path, bytes);

    private static void Write(string path, string text) => File.WriteAllText(path, text);

    private static string Read(string path) => File.ReadAllText(path);

    private static byte[] ReadBytes(string path) => File.ReadAllBytes(path);

    private ProgramFiles Open()
    {
        _opened.Add(new ProgramFiles([Shop], _folder.FullName, _boot, _told.Add));
        return _opened[^1];
    }

    private string[] Make(ProgramFiles files)
    {
        using PageSource source = _machine.OpenSource();
        return files.Make([Shop], source, hasDirectories: true, TestContext.Current.CancellationToken);
    }

    // Simulates a commit on this machine, which reaches the log first and then the file.
    private async Task CommitHereAsync(ProgramFiles files, bool isCompleted = true)
    {
        byte[] page = await CommitAsync();
        files.ObserverOf(Shop.Name).Add([1], page);
        files.ObserverOf(Shop.Name).Commit(1);
        if (isCompleted)
        {
            WriteBytes(FilePath, page);
        }
    }

    // Starts a run that commits a one-page database.
    private async Task<byte[]> CommitAsync(string name = "shop.db", byte[]? page = null)
    {
        ulong run = ++_length;
        page ??= Transaction.DrawFirstPage(_random, 1);
        var batch = new CommandBatch();
        batch.Add(PageCommand.BeginRun, At(run));
        batch.Add(Transaction.Encode(PageCommandKind.Commit, run, name, 1, 0, 1, [(1, page)]), At(++_length));
        await _machine.ApplyAsync(batch);
        await _machine.CommitAsync(
            new StateCommit(new EntryId(new Term(1), new LogIndex(_length)), [], ReplacesRows: false)
        );
        return page;
    }

    private static AppliedAt At(ulong index) => new(new LogIndex(index), DateTimeOffset.UnixEpoch, 0);
}
