using System.Diagnostics;
using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Testing;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Tests.Directories;

// Files with several names or descriptors, and directories that were dropped.
public sealed partial class ProgramDirectoriesTests
{
    private const string SqliteHeader = "SQLite format 3\0";

    [Theory]
    [InlineData("other")]
    [InlineData("../outside")]
    public async Task A_commit_waits_for_a_write_through_another_hard_link(string name)
    {
        _first.Write("file", "old");
        Link(_first["file"], _first[name]);
        await _first.StartAsync();

        _first.Write(name, "newer");
        await _first.CommitAsync();

        Assert.Equal("newer", ReadTree("file"));
    }

    [Theory]
    [InlineData("../outside/file", "b/file", "b/file")]
    [InlineData("a", "b", "a/file", "b/file")]
    public async Task A_commit_waits_for_a_write_to_a_bind_mount(string source, string point, params string[] changed)
    {
        Array.ForEach(["../outside/file", "a/file", "b/file"], path => _first.Write(path, "old"));
        Prerequisite.RequireProgram("mount");
        bool isMounted = await TryRunAsync("mount", "--bind", _first[source], _first[point]);
        Assert.SkipUnless(isMounted, "Only root mounts file systems.");
        try
        {
            await _first.StartAsync();

            _first.Write("b/file", "newer");
            await _first.CommitAsync();

            Assert.All(changed, path => Assert.Equal("newer", ReadTree(path)));
            string notes = await Poll.UntilAsync(
                () => Task.FromResult(_first.Directories.Describe().Notes),
                found => changed.Length == 1 || found.Length > 0
            );
            Assert.Equal(changed.Length > 1, notes.Contains("A bind mount shows", StringComparison.Ordinal));
            Assert.DoesNotContain("inotify", notes, StringComparison.Ordinal);
        }
        finally
        {
            await TryRunAsync("umount", "--lazy", _first[point]);
        }
    }

    [Fact]
    public async Task A_standby_reports_a_problem_until_it_can_update_its_copy()
    {
        Array.ForEach(["../outside", "file"], path => _second.Write(path, "old"));
        Prerequisite.RequireProgram("mount");
        bool isMounted = await TryRunAsync("mount", "--bind", _second["../outside"], _second["file"]);
        Assert.SkipUnless(isMounted, "Only root mounts file systems.");
        _first.Write("file", "newer");
        await _first.StartAsync();
        using var stop = new CancellationTokenSource();

        Task mirror = _second.Directories.MirrorAsync(static _ => default, stop.Token);

        try
        {
            await Poll.UntilAsync(() => $"{_second.Directories.Describe()}".Contains("busy", StringComparison.Ordinal));
            Assert.Contains(_second["file"], _second.Directories.Describe().Problem, StringComparison.Ordinal);
        }
        finally
        {
            await TryRunAsync("umount", "--lazy", _second["file"]);
        }

        await Poll.UntilAsync(() => _second.Directories.Describe().Problem.Length == 0);
        await stop.CancelAsync();
        await mirror.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
        Assert.Equal("newer", _second.Read("file"));
    }

    [Fact]
    public async Task A_standby_reports_the_replicas_index_before_it_deletes_a_former_database()
    {
        await _first.StartAsync();
        _second.Write("app.db", "commits that a recovery has lost");
        ulong index = 0;
        var deleting = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        _second.Directories.Comparing = last => index = last;
        _second.Directories.DeleteFormerDatabase = _ => deleting.TrySetResult(index);
        using var stop = new CancellationTokenSource();

        Task mirror = _second.Directories.MirrorAsync(static _ => default, stop.Token);
        ulong reported = await deleting.Task.WaitAsync(TestContext.Current.CancellationToken);
        await stop.CancelAsync();
        await mirror;

        Assert.InRange(reported, _first.Run.Number, ulong.MaxValue);
    }

    [Fact]
    public async Task A_commit_waits_for_a_write_through_a_name_that_is_gone()
    {
        await _first.StartAsync();
        using SafeFileHandle draft = OpenToWrite("../draft");
        FileCalls.Stat((int)draft.DangerousGetHandle(), out FileCalls.RawStatus status);
        _first.Sync.Add(FileHint.Linked, LinkedFiles.NumberOf(status.Inode), TreePath.Of("data/upload"));
        Link(_first["../draft"], _first["upload"]);
        File.Delete(_first["../draft"]);
        await _first.CommitAsync();

        await RandomAccess.WriteAsync(draft, Draw(10), 0, TestContext.Current.CancellationToken);
        await _first.CommitAsync();

        Assert.Equal(Draw(10), _log.Read("data/upload"));
    }

    [Fact]
    public void The_holes_that_ZFS_reports_are_not_trusted()
    {
        const long Zfs = 0x2FC12FC1;
        const long Ext4 = 0xEF53;
        using SafeFileHandle empty = OpenToWrite("empty");
        int descriptor = (int)empty.DangerousGetHandle();

        (long, long) found = (FileCalls.FindData(descriptor, 5, Zfs), FileCalls.FindData(descriptor, 5, Ext4));

        Assert.Equal((5, long.MaxValue), found);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_database_of_a_directory_that_is_added_again_is_imported_only_if_it_is_newer(bool isNewer)
    {
        await _first.StartAsync();
        _first.Hint(FileHint.Promoted, "app.db");
        await CommitPageAsync("data/app.db");
        await _first.StopAsync();

        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);
        _first.Write("app.db", "while dropped");
        _first.Write("app.db-wal", "its last commits");
        _first.Directories.IsNewerDatabase = name => isNewer && name == "data/app.db";
        List<string> imported = [];
        _first.Directories.DatabaseImported = name => imported.Add($"{name}: {ReadTree("app.db")}");
        await _first.StartAsync();

        Assert.Equal(isNewer ? ["data/app.db: while dropped"] : [], imported);
        Assert.Equal(isNewer ? ["app.db File", "app.db-wal File"] : ["app.db Database"], ListTree());
        Assert.Equal(isNewer, ReadTree("app.db") == "while dropped");
    }

    [Theory]
    [InlineData(SqliteHeader + "outdated")]
    [InlineData("")]
    public async Task A_database_from_a_failed_import_is_not_replaced_by_another_machines_file(string local)
    {
        _second.Write("app.db", local);
        _second.Write("app.db-journal", "outdated journal");
        await FailImportOfDatabaseAsync();

        await _second.StartAsync();

        Assert.Equal(["app.db File", "app.db-wal File"], ListTree());
        Assert.Equal((SqliteHeader + "new", "new commits"), (ReadTree("app.db"), ReadTree("app.db-wal")));
        Assert.Equal((SqliteHeader + "new", "new commits"), (_second.Read("app.db"), _second.Read("app.db-wal")));
        Assert.Equal(local, _second.ReadAside().GetValueOrDefault("app.db", ""));
    }

    [Fact]
    public async Task A_database_from_a_failed_import_survives_a_former_database_that_differs_only_in_its_WAL()
    {
        await FailImportOfDatabaseAsync();
        _second.Write("app.db", SqliteHeader + "new");
        File.SetLastWriteTimeUtc(_second["app.db"], DateTime.UnixEpoch);
        _second.Write("app.db-wal", "outdated commits");
        _second.Directories.DeleteFormerDatabase = _ =>
            Array.ForEach([_second["app.db-wal"], _second["app.db"]], File.Delete);

        await _second.StartAsync();

        Assert.Equal((SqliteHeader + "new", "new commits"), (ReadTree("app.db"), ReadTree("app.db-wal")));
        Assert.Equal((SqliteHeader + "new", "new commits"), (_second.Read("app.db"), _second.Read("app.db-wal")));
    }

    [Fact]
    public async Task The_machine_whose_import_failed_imports_its_later_changes_to_a_database()
    {
        await FailImportOfDatabaseAsync();
        _first.Write("app.db", SqliteHeader + "checkpointed");
        File.Delete(_first["app.db-wal"]);

        await _first.StartAsync();

        Assert.Equal(["app.db File"], ListTree());
        Assert.Equal(SqliteHeader + "checkpointed", ReadTree("app.db"));
    }

    [Fact]
    public async Task An_import_adds_the_journal_of_a_database_that_was_sent_but_is_missing_from_the_manifest()
    {
        await FailImportOfDatabaseAsync();
        Array.ForEach(["app.db", "app.db-wal"], name => File.Move(_first[name], _second[name]));
        _second.Write("app.db-journal", "not sent yet");

        await _second.StartAsync();

        Assert.Equal("not sent yet", ReadTree("app.db-journal"));
    }

    [Fact]
    public async Task An_import_replaces_a_database_with_a_main_file_and_its_WAL_in_one_log_entry()
    {
        PageRun run = await DropAndChangeDatabaseAsync();

        // The file is larger than what a round sends ahead, so the WAL is staged before the file is complete.
        _first.Write("app.db", Draw(4 * Large));
        List<string> states = [];
        _log.Applied = () => states.Add(string.Join(", ", ListTree()));
        await _first.Directories.ImportAsync(run, [_first.Root], [], CancellationToken.None);

        Assert.Equal(["app.db Database", "app.db File, app.db-wal File"], states.Distinct());
    }

    [Theory]
    [InlineData("app.db", "newer")]
    [InlineData("app.db-wal", "newer")]
    [InlineData("app.db app.db-wal", "newer")]
    [InlineData("app.db", null)]
    public async Task A_WAL_is_moved_aside_together_with_its_main_file(string changed, string? contents)
    {
        _second.Write("app.db", SqliteHeader + "base");
        await _second.StartAsync();
        await _second.StopAsync();
        await _first.StartAsync();
        Array.ForEach(changed.Split(' '), name => _first.Write(name, SqliteHeader + contents));
        if (contents is null)
        {
            File.Delete(_first[changed]);
        }

        await _first.StopAsync();
        (string?, string?) replicated = (ReadTree("app.db"), ReadTree("app.db-wal"));
        await DroppedRoots.MarkAsync(
            await _log.BeginRunAsync(),
            _log.Machine.Tree,
            contents is null ? [_first.Root] : []
        );
        _second.Write("app.db-wal", "local commits");

        await _second.StartAsync();

        Assert.Equal(replicated, (ReadTree("app.db"), ReadTree("app.db-wal")));
        Assert.Equal("local commits", _second.ReadAside()["app.db-wal"]);
        Assert.Equal(SqliteHeader + "base", _second.ReadAside().GetValueOrDefault("app.db"));
    }

    [Fact]
    public async Task A_database_whose_name_leaves_no_room_for_a_sidecar_is_kept()
    {
        string name = new('x', TreePath.NameBytesMax);
        _first.Write(name, SqliteHeader + "new");
        _second.Write(name, SqliteHeader + "outdated");
        await _first.StartAsync();
        await _first.StopAsync();
        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);

        await _second.StartAsync();

        Assert.Equal(SqliteHeader + "new", _second.Read(name));
    }

    [Fact]
    public async Task A_restored_directory_no_longer_counts_as_dropped()
    {
        await _first.StartAsync();
        await _first.StopAsync();
        PageRun run = await _log.BeginRunAsync();
        await DroppedRoots.MarkAsync(run, _log.Machine.Tree, []);
        TreeItem[] items = [.. TreeItem.List(_log.Machine.Tree, default)];
        bool wasComplete = TreeMirror.IsComplete(_log.Machine.Tree, TreePath.Of("data"));

        await new TreeRestore(run, _log.Machine, CancellationToken.None).ReplaceRootsAsync(
            items,
            items.ToDictionary(static item => item.Path, static item => item.Kind)
        );

        Assert.Equal((false, true), (wasComplete, TreeMirror.IsComplete(_log.Machine.Tree, TreePath.Of("data"))));
    }

    // Leaves the state of an import that failed after it had replaced a database with ordinary files.
    private async Task FailImportOfDatabaseAsync()
    {
        PageRun run = await DropAndChangeDatabaseAsync();
        await _first.Directories.ImportAsync(run, [_first.Root], [], CancellationToken.None);
        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);
    }

    private async Task<PageRun> DropAndChangeDatabaseAsync()
    {
        await _first.StartAsync();
        _first.Hint(FileHint.Promoted, "app.db");
        await CommitPageAsync("data/app.db");
        await _first.StopAsync();
        PageRun run = await _log.BeginRunAsync();
        await DroppedRoots.MarkAsync(run, _log.Machine.Tree, []);
        _first.Write("app.db", SqliteHeader + "new");
        _first.Write("app.db-wal", "new commits");
        _first.Directories.IsNewerDatabase = static _ => true;
        return run;
    }

    private static void Link(string from, string to)
    {
        (nint source, nint target) = (Marshal.StringToCoTaskMemUTF8(from), Marshal.StringToCoTaskMemUTF8(to));
        nint result = Linux.Call(SystemCall.Link, source, target);
        Array.ForEach([source, target], Marshal.FreeCoTaskMem);
        Assert.Equal(0, result);
    }

    private static async Task<bool> TryRunAsync(string program, params string[] arguments)
    {
        using Process process = Process.Start(program, arguments);
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode == 0;
    }
}
