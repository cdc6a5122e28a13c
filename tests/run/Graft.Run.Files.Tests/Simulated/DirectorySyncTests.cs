using Graft.Storage;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Directed scenarios on the simulator's model of a replicated directory.</summary>
public sealed partial class DirectorySyncTests : IAsyncLifetime
{
    private const int Small = 16 << 10;
    private const int EntriesMax = 700;

    private readonly ModelClock _clock = new();
    private readonly FileManifest _manifest = new(new MemoryDisk());
    private readonly List<string> _replaced = [];
    private readonly List<string> _warnings = [];
    private SyncContext _context = null!;
    private ModelFileSystem _files = null!;
    private LocalPageLog _log = null!;
    private PageRun _run = null!;
    private DirectorySync _sync = null!;
    private ModelSupervisor _supervisor = null!;

    public async ValueTask InitializeAsync()
    {
        (_files, _log) = (new ModelFileSystem(_clock), await LocalPageLog.OpenAsync(_clock));
        _log.CommandBytesMax = 24 << 10;
        _context = new SyncContext(
            [TreePath.Of(ModelFileSystem.RootName)],
            _files,
            _log.Machine.Tree,
            _manifest,
            static (path, _) => path == TreePath.Of("r/cache"),
            _clock
        )
        {
            SmallFileBytes = Small,
            Trash = new TrashPolicy { Warn = _warnings.Add },
            Limits = new TreeLimits { EntriesMax = EntriesMax },
        };
        await DirectoryImport.RunAsync(_context, await _log.BeginRunAsync(), [], CancellationToken.None);
        await BeginRunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _sync.Dispose();
        _manifest.Dispose();
        await _log.DisposeAsync();
    }

    [Fact]
    public async Task Later_files_that_keep_moving_into_new_directories_do_not_hold_a_commit()
    {
        int staged = 0;
        ModelInode file = Stage();
        _files.Opening = path =>
        {
            if (path == file.Path && !_supervisor.IsPaused)
            {
                _files.Rename(file, _files.Add(_files.Root, $"done{staged}", LocalKind.Directory), "file");
                file = Stage();
            }
        };

        await CommitAsync();

        Assert.Equal([1], _log.Read("r/done1/file")!);
        Assert.InRange(staged, 2, 5);

        ModelInode Stage() => Write(_files.Add(_files.Root, $"new{++staged}", LocalKind.Directory), [(byte)staged]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_periodic_scan_compares_an_open_log_without_delaying_commits(bool isEdited)
    {
        ModelInode log = Write(_files.Root, [.. Enumerable.Repeat((byte)1, 20 * Small)]);
        await CommitAsync();
        _files.Write(
            log,
            [.. log.Data.AsSpan(0, 9 * Small), (byte)(isEdited ? 2 : 1), .. log.Data.AsSpan(9 * Small)],
            reported: []
        );
        _sync.Add(FileHint.Synced, 100, TreePath.Of(log.Path));
        await CommitAsync();

        _clock.Advance(TimeSpan.FromMinutes(10));
        for (int step = 0; step < 100; step++)
        {
            long before = _files.ReadBytes;
            await (_sync.Poll() ? _sync.WorkAsync(CancellationToken.None) : Task.CompletedTask);
            Assert.True(isEdited || IsCommitImmediate, "A commit must wait only for a change.");
            Assert.InRange(_files.ReadBytes - before, 0, isEdited ? log.Data.Length : 4 * Small);
            _clock.Advance(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal(log.Data, _log.Read(log.Path));
    }

    [Theory]
    [InlineData(false, "r/uploads", true)]
    [InlineData(true, "r/uploads", true)]
    [InlineData(true, "r/empty", false)]
    [InlineData(false, "r/cache", false)]
    public async Task A_change_of_a_mount_ends_the_run_if_it_hides_files(bool isMounted, string path, bool endsRun)
    {
        Write(_files.Add(_files.Root, "uploads", LocalKind.Directory), [1]);
        _files.Add(_files.Root, "empty", LocalKind.Directory);
        await CommitAsync();

        _files.Report(isMounted ? FileEventKind.Mounted : FileEventKind.Unmounted, path);
        Task<string?> barrier = _sync.WaitAsync(CancellationToken.None).AsTask();
        await _sync.WorkAsync(CancellationToken.None);

        Assert.Equal(endsRun, await barrier is not null);
        Assert.Equal(endsRun ? [path] : [], _replaced);
    }

    [Fact]
    public async Task A_rename_over_a_database_waits_for_the_late_hint_of_the_release()
    {
        _files.Add(_files.Root, "app.db", LocalKind.File);
        _sync.Add(FileHint.Promoted, 0, TreePath.Of("r/app.db"));
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();

        _files.Rename(file, _files.Root, "app.db");
        Task<string?> barrier = _sync.WaitAsync(CancellationToken.None).AsTask();
        await _sync.WorkAsync(CancellationToken.None);
        byte[]? kept = _log.Read("r/file");
        _sync.Add(FileHint.Released, 0, TreePath.Of("r/app.db"));
        await _sync.WorkAsync(CancellationToken.None);

        Assert.Null(await barrier);
        Assert.Equal(file.Data, kept);
        Assert.Equal(file.Data, _log.Read("r/app.db"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Files_that_swap_names_without_events_stay_in_the_tree(bool isWatched)
    {
        _files.WatchLimit = isWatched ? int.MaxValue : 1;
        ModelInode directory = AddDirectory("d");
        (ModelInode a, ModelInode b) = (WriteLarge(directory, "a"), WriteLarge(directory, "b"));
        await CommitAsync();

        _files.Rename(a, directory, "c");
        _files.Rename(b, directory, "a");
        _files.Rename(a, directory, "b");
        if (isWatched)
        {
            _files.Report(FileEventKind.Overflow, "r");
        }

        await CommitKeepingAsync((a, "r/d/a"), (b, "r/d/b"));
    }

    [Fact]
    public async Task A_file_stays_in_the_tree_when_its_new_directory_takes_its_name()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        await CommitAsync();

        ModelInode directory = AddDirectory("new");
        _files.Rename(file, directory, "file");
        _files.Rename(directory, _files.Root, "a");

        await CommitKeepingAsync((file, "r/a"));
    }

    [Fact]
    public async Task A_file_stays_in_the_tree_when_another_takes_the_name_of_its_old_directory()
    {
        ModelInode directory = AddDirectory("d");
        (ModelInode a, ModelInode b) = (WriteLarge(directory, "a"), WriteLarge(_files.Root, "b"));
        await CommitAsync();

        _files.Rename(a, AddDirectory("new"), "a");
        _files.Delete(directory);
        _files.Rename(b, _files.Root, "d");

        await CommitKeepingAsync((a, "r/d/a"), (b, "r/b"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Files_that_swap_names_through_a_new_directory_stay_in_the_tree(bool movesDuringPass)
    {
        (ModelInode a, ModelInode b) = (WriteLarge(_files.Root, "a"), WriteLarge(_files.Root, "b"));
        await CommitAsync();

        _files.Rename(a, AddDirectory("new"), "a");
        _files.Rename(b, _files.Root, "a");
        _files.Rename(a, _files.Root, "b");
        _files.Opening = path =>
        {
            if (movesDuringPass && path == "r/b" && a.Path == "r/b")
            {
                _files.Rename(a, AddDirectory("later"), "a");
            }
        };

        await CommitKeepingAsync((a, "r/a"), (b, "r/b"));
    }

    [Fact]
    public async Task Later_files_that_keep_moving_do_not_hold_a_swap()
    {
        (ModelInode a, ModelInode b) = (WriteLarge(_files.Root, "a"), WriteLarge(_files.Root, "b"));
        await CommitAsync();

        _files.Rename(a, AddDirectory("new"), "a");
        _files.Rename(b, _files.Root, "a");
        _files.Rename(a, _files.Root, "b");
        int staged = 0;
        ModelInode file = Stage();
        _files.Opening = path =>
        {
            if (path == file.Path && !_supervisor.IsPaused)
            {
                _files.Rename(file, AddDirectory($"done{staged}"), "file");
                file = Stage();
            }
        };

        await CommitKeepingAsync((a, "r/a"), (b, "r/b"));

        Assert.InRange(staged, 2, 5);

        ModelInode Stage() => Write(AddDirectory($"new{++staged}"), [(byte)staged]);
    }

    [Fact]
    public async Task Constant_rotation_after_an_overflow_does_not_hold_a_commit()
    {
        int rotations = 0;
        Array.ForEach(["0", "1", "2"], name => Write(_files.Root, [0], name));
        await CommitAsync();

        _files.Report(FileEventKind.Overflow, "r");
        _files.Opening = _ =>
        {
            if (!_supervisor.IsPaused && ++rotations < 100)
            {
                _files.Rename(_files.Find("r/1")!, _files.Root, "2");
                _files.Rename(_files.Find("r/0")!, _files.Root, "1");
                Write(_files.Root, [(byte)rotations], "0");
            }
        };
        await CommitAsync();

        Assert.InRange(rotations, 3, 12);
    }

    [Fact]
    public async Task More_files_than_one_log_entry_holds_rotate_their_names_atomically()
    {
        (ModelInode File, string OldPath)[] files = [.. Enumerable.Range(0, 100).Select(Add)];
        await CommitAsync();

        _files.Rename(files[0].File, _files.Root, "spare");
        for (int i = 1; i <= files.Length; i++)
        {
            _files.Rename(files[i % files.Length].File, _files.Root, files[i - 1].OldPath["r/".Length..]);
        }

        _files.Report(FileEventKind.Overflow, "r");

        await CommitKeepingAsync(files);

        (ModelInode, string) Add(int number)
        {
            ModelInode file = Write(_files.Root, [1, (byte)number], $"{number}".PadLeft(TreePath.NameBytesMax, '0'));
            return (file, file.Path);
        }
    }

    [Fact]
    public async Task A_file_that_moves_into_a_scanned_directory_without_a_watch_stays_in_the_tree()
    {
        _files.WatchLimit = 1;
        (ModelInode first, ModelInode second) = (AddDirectory("a"), AddDirectory("b"));
        ModelInode file = Write(second, [1]);
        await CommitAsync();
        List<string> listed = [];

        _files.Listing = path =>
        {
            listed.Add(path);
            if (listed is ["r/a", "r/b"])
            {
                _files.Rename(file, first, "file");
            }
        };

        await CommitKeepingAsync((file, "r/b/file"));
        Assert.Equal("r/a/file", file.Path);
    }

    [Fact]
    public async Task A_commit_fails_and_nothing_is_deleted_if_a_file_evades_every_scan_without_watches()
    {
        _files.WatchLimit = 1;
        (ModelInode first, ModelInode second) = (AddDirectory("a"), AddDirectory("b"));
        ModelInode file = Write(second, [1]);
        await CommitAsync();

        _files.Listing = path =>
        {
            if (path == file.Parent!.Path)
            {
                _clock.Advance(TimeSpan.FromMilliseconds(10));
                _files.Rename(file, file.Parent == first ? second : first, "file");
            }
        };
        Task<string?> barrier = _sync.WaitAsync(CancellationToken.None).AsTask();
        await _sync.WorkAsync(CancellationToken.None);

        Assert.Contains("fs.inotify.max_user_watches", await barrier, StringComparison.Ordinal);
        Assert.Equal(file.Data, _log.Read("r/b/file"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Exchanged_files_stay_in_the_tree_however_the_two_events_arrive(bool isLate)
    {
        (ModelInode a, ModelInode b) = (WriteLarge(_files.Root, "a"), WriteLarge(_files.Root, "b"));
        ModelInode unrelated = Write(AddDirectory("d"), [1]);
        await CommitAsync();

        Action? secondHalf = _files.Exchange(a, b);
        _files.Rename(unrelated, unrelated.Parent!, "renamed");
        _supervisor.Settling = () => Interlocked.Exchange(ref secondHalf, null)?.Invoke();
        if (!isLate)
        {
            _supervisor.Settling();
        }

        await CommitKeepingAsync((a, "r/a"), (b, "r/b"));
    }

    // Ends the current run as a crash does, and begins the next one on the same files.
    private async Task BeginRunAsync(SyncContext? context = null)
    {
        _sync?.Dispose();
        _run = await _log.BeginRunAsync();
        _sync = new DirectorySync(context ?? _context, _run) { Replaced = path => _replaced.Add(path.ToString()) };
        Assert.Null(await _sync.BeginAsync(CancellationToken.None));
        _sync.Application = _supervisor = new ModelSupervisor(_files);
    }

    // Checks after every log entry that the tree has each file at its old path or its present one.
    private async Task CommitKeepingAsync(params (ModelInode File, string OldPath)[] files)
    {
        List<string> missing = [];
        _log.Applied = () =>
            missing.AddRange(
                files
                    .Where(each => !Has(each.OldPath, each.File) && !Has(each.File.Path, each.File))
                    .Select(static each => each.OldPath)
            );

        await CommitAsync();

        Assert.Empty(missing);
        Assert.All(files, each => Assert.True(Has(each.File.Path, each.File), each.File.Path));

        bool Has(string path, ModelInode file) => _log.Read(path).AsSpan().SequenceEqual(file.Data);
    }

    private ModelInode AddDirectory(string name) => _files.Add(_files.Root, name, LocalKind.Directory);

    // The contents need more than one log entry.
    private ModelInode WriteLarge(ModelInode directory, string name) =>
        Write(directory, [.. Enumerable.Repeat((byte)name[0], 3 * Small)], name);

    private ModelInode Write(ModelInode directory, byte[] data, string name = "file")
    {
        ModelInode file = _files.Add(directory, name, LocalKind.File);
        _files.Write(file, data);
        return file;
    }

    private async Task CommitAsync() => Assert.Null(await TryCommitAsync());

    private async Task<string?> TryCommitAsync()
    {
        Task<string?> barrier = _sync.WaitAsync(CancellationToken.None).AsTask();
        await _sync.WorkAsync(CancellationToken.None);
        return await barrier;
    }
}
