using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Run.Files.Tests;
using Graft.Swarm;

namespace Graft.Run.Tests.Directories;

/// <summary>Replicated directories on the real file system, with real inotify events.</summary>
[SupportedOSPlatform("linux")]
public sealed partial class ProgramDirectoriesTests : IAsyncLifetime
{
    private const int Large = 3 << 20;

    private LocalPageLog _log = null!;
    private DirectoryMachine _first = null!;
    private DirectoryMachine _second = null!;

    public async ValueTask InitializeAsync()
    {
        _log = await LocalPageLog.OpenAsync(TimeProvider.System);
        _first = new DirectoryMachine(_log, "*.log", "data/cache");
        _second = new DirectoryMachine(_log, "*.log", "data/cache");
    }

    public async ValueTask DisposeAsync()
    {
        await _first.DisposeAsync();
        await _second.DisposeAsync();
        await _log.DisposeAsync();
    }

    [Fact]
    public async Task Another_machine_gets_the_contents_links_modes_and_times()
    {
        var time = new DateTime(2001, 2, 3, 4, 5, 6, 789, DateTimeKind.Utc);
        const UnixFileMode ReadOnly = UnixFileMode.UserRead | UnixFileMode.UserExecute;
        byte[] sparse = [.. new byte[Large], .. Draw(5000)];
        _first.Write("keys/secret", "key");
        _first.Write("sparse", sparse);
        _first.Write("empty", "");
        Directory.CreateDirectory(_first["nothing"]);
        File.CreateSymbolicLink(_first["link"], "../nowhere");
        File.SetUnixFileMode(_first["keys/secret"], ReadOnly);
        File.SetLastWriteTimeUtc(_first["keys/secret"], time);
        Directory.SetLastWriteTimeUtc(_first["keys"], time);
        await _first.StartAsync();
        await _first.StopAsync();

        await _second.StartAsync();

        Assert.Equal(("key", ""), (_second.Read("keys/secret"), _second.Read("empty")));
        Assert.Equal(sparse, await File.ReadAllBytesAsync(_second["sparse"], TestContext.Current.CancellationToken));
        Assert.True(Directory.Exists(_second["nothing"]));
        Assert.Equal("../nowhere", new FileInfo(_second["link"]).LinkTarget);
        Assert.Equal(ReadOnly, File.GetUnixFileMode(_second["keys/secret"]));
        Assert.Equal(time, File.GetLastWriteTimeUtc(_second["keys/secret"]));
        Assert.Equal(time, Directory.GetLastWriteTimeUtc(_second["keys"]));
        Assert.Equal(0, _second.Sync.SentBytes);
    }

    [Fact]
    public void The_data_of_a_sparse_file_is_counted_without_its_holes()
    {
        const long Length = 1L << 30;
        using var tree = new LinuxLocalTree([_first.Root]);
        using ILocalFile file = tree.Create(TreePath.Of("data/sparse"));
        file.Write(Length / 4, Draw(Large));
        file.Write(Length / 2, Draw(Large));
        file.SetLength(Length);

        // File systems may round the data up to their allocation unit.
        Assert.InRange(file.CountData(0, Length), 2 * Large, 4 * Large);
        Assert.Equal(Large - 100, file.CountData((Length / 4) + 100, (Length / 4) + Large));
    }

    [Fact]
    public async Task Names_need_not_be_UTF_8()
    {
        byte[] name = [0xFF, (byte)'\n', 0xC3];
        await _first.StartAsync();

        FileCalls.Close(FileCalls.Open(FileCalls.WorkingDirectory, PathOn(_first), Supervisor.Linux.CreateNew, 0x180));
        await _first.StopAsync();
        await _second.StartAsync();

        Assert.Equal(0, FileCalls.Delete(FileCalls.WorkingDirectory, PathOn(_second), isDirectory: false));
        Assert.Equal(0, FileCalls.Delete(FileCalls.WorkingDirectory, PathOn(_first), isDirectory: false));

        byte[] PathOn(DirectoryMachine machine) => [.. Encoding.UTF8.GetBytes(machine.Root.Path + '/'), .. name];
    }

    [Fact]
    public async Task A_commit_waits_for_files_in_new_directories()
    {
        await _first.StartAsync();

        for (int i = 0; i < 20; i++)
        {
            _first.Write($"{i}/a/b/upload.tmp", $"upload {i}");
            File.Move(_first[$"{i}/a/b/upload.tmp"], _first[$"{i}/a/upload"]);
            await _first.CommitAsync();

            Assert.Equal($"upload {i}", ReadTree($"{i}/a/upload"));
        }
    }

    [Fact]
    public async Task A_commit_waits_for_a_file_that_is_still_open()
    {
        _first.Write("upload", "");
        await _first.StartAsync();
        using Microsoft.Win32.SafeHandles.SafeFileHandle upload = OpenToWrite("upload");
        await RandomAccess.WriteAsync(upload, Draw(Large), 0, TestContext.Current.CancellationToken);

        await _first.CommitAsync();

        Assert.Equal(Draw(Large), _log.Read("data/upload"));
    }

    [Fact]
    public async Task A_file_that_is_still_open_is_replicated_without_a_commit()
    {
        var complete = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _first.StartAsync();
        _log.Applied = () => _ = _log.Read("data/upload")?.Length == Large && complete.TrySetResult();

        using Microsoft.Win32.SafeHandles.SafeFileHandle upload = OpenToWrite("upload");
        await RandomAccess.WriteAsync(upload, Draw(Large), 0, TestContext.Current.CancellationToken);
        await complete.Task.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(Draw(Large), _log.Read("data/upload"));
    }

    [Fact]
    public async Task Renames_and_small_changes_do_not_send_a_large_file_again()
    {
        _first.Write("old/video", Draw(Large));
        await _first.StartAsync();

        Directory.Move(_first["old"], _first["new"]);
        File.Move(_first["new/video"], _first["new/film"]);
        await File.AppendAllTextAsync(_first["new/film"], "end", TestContext.Current.CancellationToken);
        await _first.CommitAsync();

        Assert.Equal([.. Draw(Large), .. "end"u8], _log.Read("data/new/film")!);
        Assert.False(_log.Machine.Tree.TryFind(TreePath.Of("data/old"), out _));
        Assert.Equal(3, _first.Sync.SentBytes);
    }

    [Fact]
    public async Task Excluded_files_are_neither_replicated_nor_changed()
    {
        _first.Write("app.log", "first");
        _first.Write("app.log-wal", "first");
        _first.Write("cache/page", "first");
        _first.Write("a/cache/page", "kept");
        _second.Write("gone/app.log", "second");
        bool hadContents = _second.Directories.HasContents(_second.Root);
        await _first.StartAsync();
        await _first.StopAsync();

        await _second.StartAsync();

        Assert.False(hadContents);
        Assert.Null(_second.Directories.LocateDatabase("data/cache/cache.db"));
        Assert.Null(ReadTree("app.log-wal"));
        Assert.Equal((null, null, "kept"), (ReadTree("app.log"), ReadTree("cache/page"), ReadTree("a/cache/page")));
        Assert.Equal("second", _second.Read("gone/app.log"));
    }

    [Fact]
    public async Task Unknown_files_are_moved_aside_and_old_replicated_ones_are_replaced()
    {
        _first.Write("same", "same");
        _first.Write("different", "cluster");
        _first.Write("deleted", "old");
        _second.Write("same", "same");
        _second.Write("different", "local");
        _second.Write("only/here", "local");
        await _first.StartAsync();
        await _first.StopAsync();

        await _second.StartAsync();
        _second.Write("same", "newer");
        File.Delete(_second["deleted"]);
        await _second.StopAsync();
        await _first.StartAsync();

        Assert.Equal(
            new Dictionary<string, string> { ["different"] = "local", ["only/here"] = "local" },
            _second.ReadAside()
        );
        Assert.Contains("changed outside of Graft", _second.Directories.Describe().Notes, StringComparison.Ordinal);
        Assert.InRange(_second.Directories.Describe().SetAside, 1, 2);
        Assert.Equal(("newer", false), (_first.Read("same"), File.Exists(_first["deleted"])));
        Assert.Empty(_first.ReadAside());
    }

    [Fact]
    public async Task An_upload_of_an_interrupted_run_is_kept_without_an_alert()
    {
        await _first.StartAsync();
        _log.Applying = static _ => throw new RejectedException(RejectReason.NotLeader, "This node isn't the leader.");
        _first.Write("upload", "unconfirmed");
        await _first.StopAsync();
        _log.Applying = null;

        await _first.StartAsync();

        Assert.Equal(new Dictionary<string, string> { ["upload"] = "unconfirmed" }, _first.ReadAside());
        Assert.Equal(0, _first.Directories.Describe().SetAside);
        Assert.False(File.Exists(_first["upload"]));
    }

    [Fact]
    public async Task Interrupted_runs_leave_at_most_two_copies_of_a_file()
    {
        await _first.StartAsync();
        for (int run = 1; run <= 4; run++)
        {
            _log.Applying = static _ => throw new RejectedException(RejectReason.NotLeader, "Not the leader.");
            _first.Write("upload", $"run {run}");
            await _first.StopAsync();
            _log.Applying = null;
            await _first.StartAsync();
        }

        string[] copies = Directory.GetFiles(Path.Join(_first.Home, "aside"), "*", SearchOption.AllDirectories);
        Assert.Equal(["run 1", "run 4"], copies.Select(File.ReadAllText).Order(StringComparer.Ordinal));
        Assert.Contains("together hold 10 B", _first.Directories.Describe().Notes, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_mirror_does_not_write_through_a_symbolic_link()
    {
        string outside = Directory.CreateDirectory(Path.Join(_second.Home, "outside")).FullName;
        _first.Write("folder/file", "cluster");
        File.CreateSymbolicLink(_second["folder"], outside);
        await _first.StartAsync();
        await _first.StopAsync();

        await _second.StartAsync();

        Assert.Empty(Directory.GetFileSystemEntries(outside));
        Assert.Equal("cluster", _second.Read("folder/file"));
    }

    [Fact]
    public async Task A_directory_that_is_replaced_during_a_run_is_moved_aside_and_never_replicated()
    {
        _first.Write("upload", "cluster");
        await _first.StartAsync();

        Directory.Move(_first.Root.Path, _first.Root.Path + ".old");
        _first.Write("upload", "foreign");
        string? failure = await _first.Sync.WaitAsync(CancellationToken.None);
        await _first.Foreign;
        await _first.StopAsync();
        await _first.StartAsync();

        Assert.Contains("was deleted or replaced", failure, StringComparison.Ordinal);
        Assert.Equal(("cluster", "cluster"), (ReadTree("upload"), _first.Read("upload")));
        Assert.Equal("foreign", _first.Read("../data.not-replicated/upload"));
        Assert.Contains("graft restore", _first.Directories.Describe().Notes, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_commit_fails_with_the_files_name_until_the_file_is_replicated()
    {
        await _first.StartAsync();
        _log.Applying = static _ => throw new RejectedException(RejectReason.DiskFull, "The disk is full.");
        _first.Write("upload", "contents");

        string? failure = await _first.Sync.WaitAsync(CancellationToken.None);
        string problem = _first.Directories.Describe().Problem;
        _log.Applying = null;
        await _first.CommitAsync();

        Assert.StartsWith(
            $"Could not replicate {_first["upload"]}. The disk is full.",
            failure,
            StringComparison.Ordinal
        );
        Assert.Equal(failure, problem);
        Assert.Equal(("contents", ""), (ReadTree("upload"), _first.Directories.Describe().Problem));
    }

    [Fact]
    public async Task A_database_and_its_sidecars_are_ordinary_files_only_while_it_is_released()
    {
        _first.Write("app.db", "imported");
        _first.Write("app.db-wal", "imported");
        await _first.StartAsync();

        _first.Hint(FileHint.Promoted, "app.db");
        await CommitPageAsync("data/app.db");
        _first.Write("app.db", "written by SQLite");
        _first.Write("app.db-journal", "journal");
        _first.Write("app.db.not-replicated-2-wal", "aside");
        await _first.CommitAsync();
        string[] promoted = ListTree();
        _first.Hint(FileHint.Released, "app.db");
        File.Move(_first["app.db"], _first["backup.db"]);
        await _first.CommitAsync();

        Assert.Equal(["app.db Database"], promoted);
        Assert.Equal(["app.db-journal File", "app.db-wal File", "backup.db File"], ListTree());
        Assert.Equal("written by SQLite", ReadTree("backup.db"));
    }

    [Theory]
    [InlineData("a.db", "b.db", "b.db")]
    [InlineData("old/a.db", "new", "new/a.db")]
    [InlineData("a.db", "existing.db", "existing.db")]
    [InlineData("upload.tmp", "b.db", "b.db")]
    public async Task A_renamed_file_is_never_missing_while_it_becomes_a_database(
        string before,
        string target,
        string after
    )
    {
        string[] databases = before == "upload.tmp" ? ["existing.db"] : ["existing.db", before];
        _first.Write("existing.db", "database");
        _first.Write(before, "database");
        await _first.StartAsync();
        foreach (string database in databases)
        {
            Assert.Null(await PromoteAsync(database));
            await CommitPageAsync($"data/{database}");
        }

        string? replicated = ReadTree(before);
        _first.Write(before, "renamed");
        _first.Hint(FileHint.Released, before);
        _first.Hint(FileHint.Released, target);
        _log.Applying = static _ => throw new RejectedException(RejectReason.DiskFull, "The disk is full.");
        File.Delete(_first[target]);
        Directory.Move(_first[before.Split('/')[0]], _first[target]);
        _first.Write(before, "the old name is reused");
        string? refusal = await PromoteAsync(after);
        string? afterRefusal = ReadTree(before);
        _log.Applying = null;
        Assert.Null(await PromoteAsync(after));

        Assert.Equal((true, replicated), (refusal is not null, afterRefusal));
        Assert.Equal(("renamed", "the old name is reused"), (ReadTree(after), ReadTree(before)));

        ValueTask<string?> PromoteAsync(string path) =>
            DatabasePromotion.CompleteAsync(
                _first.Sync,
                _first.Sync,
                TreePath.Of($"data/{path}"),
                CancellationToken.None
            );
    }

    [Fact]
    public async Task A_named_database_keeps_its_pages_when_its_directory_is_added_and_dropped()
    {
        PageRun earlier = await _log.BeginRunAsync();
        await CommitPageAsync("app.db", earlier);
        _first.Write("db/app.db", "a stale local file");

        ITreeReader tree = _log.Machine.Tree;
        var withoutDirectory = new ProgramOptions
        {
            Command = ["true"],
            Databases = [new ProgramDatabase("app.db", _first["db/app.db"])],
            Machines = [],
            Supervisor = [],
            Home = _first.Home,
        };
        _log.Applied = () =>
            Assert.Equal(TreeMirror.IsComplete(tree, TreePath.Of("data")), !tree.TryFind(TreePath.Of("app.db"), out _));

        await _first.StartAsync(_first["db/app.db"]);
        await _first.StopAsync();
        _log.Applied = null;
        IReadOnlyList<TreePath> added = tree.ListDatabases();
        await DatabaseMoves.ApplyAsync(_first.Run, DatabaseMoves.FindLeaving(tree, withoutDirectory));
        IReadOnlyList<TreePath> dropped = tree.ListDatabases();
        await DatabaseMoves.ApplyAsync(
            _first.Run,
            DatabaseMoves.FindReturning(tree, [_first.Root], [_first["db/app.db"]])
        );

        Assert.Equal([TreePath.Of("data/db/app.db")], added);
        Assert.Equal([TreePath.Of("app.db")], dropped);
        Assert.Equal(added, tree.ListDatabases());
    }

    [Theory]
    [InlineData("")]
    [InlineData("appended")]
    public async Task An_edit_of_a_large_file_is_replicated_before_the_next_commit(string tail)
    {
        _first.Write("table", Draw(Large));
        await _first.StartAsync();
        byte[] edited = [.. "edit"u8, .. Draw(Large).AsSpan(4), .. Encoding.UTF8.GetBytes(tail)];

        using (Microsoft.Win32.SafeHandles.SafeFileHandle table = OpenToWrite("table"))
        {
            await RandomAccess.WriteAsync(table, edited, 0, TestContext.Current.CancellationToken);
        }

        await _first.CommitAsync();

        Assert.Equal(edited, _log.Read("data/table"));
    }

    // Reading the holes would take several minutes.
    [Fact]
    public async Task The_holes_of_a_sparse_file_are_skipped()
    {
        const long Middle = 400L << 30;
        await _first.StartAsync();
        using (Microsoft.Win32.SafeHandles.SafeFileHandle disk = OpenToWrite("disk"))
        {
            RandomAccess.SetLength(disk, 2 * Middle);
            await RandomAccess.WriteAsync(disk, Draw(5000), Middle + 1, TestContext.Current.CancellationToken);
        }

        await _first.CommitAsync();
        await _first.StopAsync();
        await _second.StartAsync();

        using Microsoft.Win32.SafeHandles.SafeFileHandle copy = File.OpenHandle(_second["disk"]);
        byte[] found = new byte[5000];
        await RandomAccess.ReadAsync(copy, found, Middle + 1, TestContext.Current.CancellationToken);
        Assert.Equal(2 * Middle, RandomAccess.GetLength(copy));
        Assert.Equal(Draw(5000), found);
    }

    [Fact]
    public async Task A_directory_that_is_added_again_keeps_the_changes_of_both_periods()
    {
        Array.ForEach(["edited", "deleted", "outdated"], name => _first.Write(name, "old"));
        await _first.StartAsync();
        await _first.StopAsync();
        await _second.StartAsync();
        _second.Write("outdated", "replicated later");
        _second.Write("unseen/file", "replicated later");
        await _second.StopAsync();

        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);
        _first.Write("edited", "while dropped");
        _first.Write("added", "while dropped");
        File.Delete(_first["deleted"]);
        await _first.StartAsync();

        Assert.Equal(["added File", "deleted File", "edited File", "outdated File", "unseen Directory"], ListTree());
        Assert.Equal(("while dropped", "while dropped"), (ReadTree("added"), ReadTree("edited")));
        Assert.Equal(("replicated later", "replicated later"), (_first.Read("outdated"), _first.Read("unseen/file")));
        Assert.Empty(_first.ReadAside());
    }

    [Fact]
    public async Task A_directory_that_was_emptied_while_it_was_not_replicated_gets_its_files_back()
    {
        _first.Write("photo", "uploaded");
        _first.Write("album/cover", "uploaded too");
        await _first.StartAsync();
        await _first.StopAsync();

        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);
        File.Delete(_first["photo"]);
        Directory.Delete(_first["album"], recursive: true);
        await _first.StartAsync();

        Assert.Equal(("uploaded", "uploaded too"), (ReadTree("photo"), ReadTree("album/cover")));
        Assert.Equal(("uploaded", "uploaded too"), (_first.Read("photo"), _first.Read("album/cover")));
    }

    [Fact]
    public void Only_a_directory_with_a_SQLite_file_counts_as_in_use()
    {
        _first.Write(".htaccess", "Require all denied");
        _second.Write("db/site", "SQLite format 3\0");

        Assert.False(_first.Directories.HasNewDatabase(_first.Root));
        Assert.True(_second.Directories.HasNewDatabase(_second.Root));
    }

    [Fact]
    public void An_abandoned_temporary_file_does_not_vouch_for_the_next_file_with_its_inode()
    {
        using var manifest = new FileManifest(new Storage.MemoryDisk());
        var temporary = new LocalStatus(LocalKind.File, Inode: 7, Size: 0, default, ChangedNs: 1, Links: 1);

        manifest.BeginWriting(TreePath.Of("data/a"), temporary);
        manifest.AbandonWriting(TreePath.Of("data/a"), temporary with { Size = 5 });

        Assert.False(manifest.IsReplicated(TreePath.Of("data/b"), temporary with { Size = 9 }));
    }

    [Fact]
    public async Task A_socket_is_skipped_and_named()
    {
        await _first.StartAsync();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

        socket.Bind(new UnixDomainSocketEndPoint(_first["s"]));
        await _first.CommitAsync();

        Assert.Empty(ListTree());
        Assert.Contains(_first["s"], _first.Directories.Describe().Notes, StringComparison.Ordinal);
    }

    [Fact]
    public void A_directory_that_replaces_a_root_is_used_only_after_it_is_claimed()
    {
        bool isFree = true;
        using var tree = new LinuxLocalTree([_first.Root], claim: () =>
            _ = isFree ? 0 : throw new IOException("in use")
        );
        Directory.Move(_first.Root.Path, _first.Root.Path + ".old");

        isFree = false;
        Assert.Equal("in use", Assert.Throws<IOException>(() => tree.Reopen()).Message);
        isFree = true;
        Assert.True(tree.Reopen());
    }

    private static byte[] Draw(int length)
    {
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }

    private Microsoft.Win32.SafeHandles.SafeFileHandle OpenToWrite(string path) =>
        File.OpenHandle(_first[path], FileMode.OpenOrCreate, FileAccess.Write);

    private string? ReadTree(string path) =>
        _log.Read($"data/{path}") is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    private string[] ListTree() =>
        [
            .. _log
                .Machine.Tree.List(TreePath.Of("data"))
                .Select(static each => $"{Encoding.UTF8.GetString(each.Name)} {each.Entry.Kind}"),
        ];

    private async Task CommitPageAsync(string database, PageRun? run = null)
    {
        if (run is null)
        {
            await _first.CommitAsync();
        }

        PageCommit commit = (run ?? _first.Run).Begin(database, 1, Transaction.PageSize, 1);
        byte[] page = Transaction.DrawFirstPage(new SeededRandom(1), 1);
        Assert.Equal(PageOutcome.Done, await commit.SendAsync((uint[])[1], page, isLast: true));
    }
}
