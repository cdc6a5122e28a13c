using Graft.Storage;
using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

/// <summary>Directed scenarios on the simulator's model of a replicated directory.</summary>
public sealed class DirectorySyncTests : IAsyncLifetime
{
    private const int Small = 16 << 10;

    private readonly ModelClock _clock = new();
    private readonly FileManifest _manifest = new(new MemoryDisk());
    private readonly List<string> _replaced = [];
    private ModelFileSystem _files = null!;
    private LocalPageLog _log = null!;
    private DirectorySync _sync = null!;

    public async ValueTask InitializeAsync()
    {
        (_files, _log) = (new ModelFileSystem(_clock), await LocalPageLog.OpenAsync(_clock));
        var context = new SyncContext(
            [TreePath.Of(ModelFileSystem.RootName)],
            _files,
            _log.Machine.Tree,
            _manifest,
            static (path, _) => path == TreePath.Of("r/cache"),
            _clock
        )
        {
            SmallFileBytes = Small,
        };
        PageRun run = await _log.BeginRunAsync();
        await DirectorySync.ImportAsync(context, run, [], CancellationToken.None);
        _sync = new DirectorySync(context, run) { Replaced = path => _replaced.Add(path.ToString()) };
        await _sync.BeginAsync(CancellationToken.None);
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
            if (path == file.Path && staged < 100)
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
        _sync.Add(FileHint.OpenedToAppend, 100, TreePath.Of(log.Path));
        log.Descriptors.Add(new ModelDescriptor(log, isAppend: true) { Processes = { 100 } });
        _files.Write(log, [.. log.Data.AsSpan(0, 9 * Small), (byte)(isEdited ? 2 : 1), .. log.Data.AsSpan(9 * Small)]);
        _sync.Add(FileHint.Synced, 100, TreePath.Of(log.Path));
        await CommitAsync();

        _clock.Advance(TimeSpan.FromMinutes(10));
        for (int step = 0; step < 100; step++)
        {
            long before = _files.ReadBytes;
            await (_sync.Poll() ? _sync.WorkAsync(CancellationToken.None) : Task.CompletedTask);
            Assert.True(_sync.WaitAsync(CancellationToken.None).AsTask().IsCompleted, "A commit must not wait.");
            Assert.InRange(_files.ReadBytes - before, 0, 4 * Small);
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

        _sync.Add(FileHint.Removing, 100, TreePath.Of("r/file"));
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

    private ModelInode Write(ModelInode directory, byte[] data)
    {
        ModelInode file = _files.Add(directory, "file", LocalKind.File);
        _files.Write(file, data);
        return file;
    }

    private async Task CommitAsync()
    {
        Task<string?> barrier = _sync.WaitAsync(CancellationToken.None).AsTask();
        await _sync.WorkAsync(CancellationToken.None);
        Assert.Null(await barrier);
    }
}
