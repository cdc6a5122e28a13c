using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Capturing one instant, and publishing it in one log entry.
public sealed partial class DirectorySyncTests
{
    [Fact]
    public async Task An_upload_that_is_processed_during_a_round_keeps_its_result()
    {
        ModelInode upload = Write(_files.Root, [1], "upload");
        _files.Opening = _ =>
        {
            _files.Opening = null;
            _files.BeginSlowCall();
            Write(_files.Root, [2], "result");
            _files.Delete(upload);
        };

        await CommitAsync();

        Assert.Equal(["r/result"], ListTree());
    }

    [Fact]
    public async Task A_small_change_takes_one_log_entry_and_no_pause_however_many_files_are_unchanged()
    {
        ModelInode directory = AddDirectory("d");
        int before = await CountCallsAsync("first");
        for (int i = 0; i < 300; i++)
        {
            Write(directory, [], $"{i}");
        }

        int after = await CountCallsAsync("second");

        Assert.Equal(before, after);

        async Task<int> CountCallsAsync(string name)
        {
            await CommitAsync();
            (int calls, int entries, int passes) = (0, 0, _supervisor.Passes);
            (_files.Interleave, _log.Applied) = (_ => calls++, () => entries++);
            _files.Rename(Write(directory, [1]), directory, name);
            await CommitAsync();
            Assert.Equal((1, passes + 1), (entries, _supervisor.Passes));
            return calls;
        }
    }

    [Fact]
    public async Task An_outside_process_that_never_stops_writing_does_not_hold_a_commit()
    {
        ModelInode log = Write(_files.Root, [0], "log");
        Write(_files.Root, [1]);
        _files.Opening = _ => _files.Write(log, [.. log.Data, 1]);

        await CommitAsync();

        Assert.Equal([1], _log.Read("r/file")!);
        Assert.False(_supervisor.IsPaused);
    }

    [Fact]
    public async Task A_file_that_is_staged_before_it_arrives_delays_no_commit_and_is_sent_once()
    {
        ModelInode video = WriteLarge(AddDirectory("cache"), "video");
        using ILocalFile file = _files.Open(video);

        Task staging = _sync.StageAsync(TreePath.Of("r/video"), file, CancellationToken.None);
        int commits = 0;
        for (; !staging.IsCompleted; commits++)
        {
            AddDirectory($"{commits}");
            await CommitAsync();
        }

        _files.Rename(video, _files.Root, "video");
        await CommitAsync();

        Assert.InRange(commits, 10, 15);
        Assert.Equal(video.Data, _log.Read("r/video"));
        Assert.Equal(video.Data.Length, _sync.SentBytes);
    }

    [Fact]
    public async Task A_hole_that_is_punched_into_staged_blocks_is_published()
    {
        ModelInode file = Write(_files.Root, [.. new byte[300 << 10], 1, .. new byte[300 << 10]]);
        _supervisor.Settling = () =>
        {
            _supervisor.Settling = null;
            _files.Write(file, new byte[file.Data.Length]);
        };

        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Fact]
    public async Task A_move_into_a_new_directory_sends_no_contents()
    {
        ModelInode album = AddDirectory("album");
        (ModelInode a, ModelInode b) = (WriteLarge(album, "a"), WriteLarge(_files.Root, "b"));
        await CommitAsync();
        long before = _sync.SentBytes;

        _files.Rename(album, AddDirectory("new"), "album");
        _files.Rename(b, album, "b");
        await CommitKeepingAsync((a, "r/album/a"), (b, "r/b"));

        Assert.Equal(before, _sync.SentBytes);
    }

    [Fact]
    public async Task A_state_that_exceeds_a_limit_publishes_none_of_its_changes()
    {
        ModelInode upload = Write(_files.Root, [1], "upload");
        await CommitAsync();
        ModelInode[] results = [.. Enumerable.Range(0, EntriesMax).Select(n => AddDirectory($"{n}"))];

        _files.Delete(upload);
        string? failure = await TryCommitAsync();
        string[] afterFailure = ListTree();
        _files.Delete(results[0]);
        await CommitAsync();

        Assert.Contains("is reached", failure, StringComparison.Ordinal);
        Assert.Equal(["r/upload"], afterFailure);
        Assert.Equal(EntriesMax, _log.Machine.Tree.EntryCount);
    }

    [Fact]
    public async Task Deletions_that_exceed_a_log_entry_follow_the_files_that_replace_them()
    {
        ModelInode[] loose = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [1], $"{n}".PadLeft(250)))];
        await CommitAsync();
        bool wasLost = false;
        _log.Applied = () => wasLost |= _log.Read("r/pack") is null && ListTree().Length < loose.Length;

        WriteLarge(_files.Root, "pack");
        Array.ForEach(loose, _files.Delete);
        await CommitAsync();

        Assert.False(wasLost);
        Assert.Equal(["r/pack"], ListTree());
    }

    [Fact]
    public async Task Only_the_uploads_of_deleted_files_are_discarded_while_a_file_is_unreadable()
    {
        (ModelInode kept, ModelInode deleted) = (WriteLarge(_files.Root, "a"), WriteLarge(_files.Root, "b"));
        Write(_files.Root, [], "secret");
        _files.Opening = static path => _ = path == "r/secret" ? throw new IOException("Denied.") : 0;
        Assert.NotNull(await TryCommitAsync());
        int discards = 0;
        _log.Applying = command => discards += _log.Machine.HasRoomFor(command, isDiskFull: true) ? 1 : 0;

        _files.Delete(deleted);
        Assert.NotNull(await TryCommitAsync());
        Assert.NotNull(await TryCommitAsync());
        Assert.Equal(1, discards);
        Assert.Empty(ListTree());

        _files.Opening = null;
        await CommitAsync();
        Assert.Equal(kept.Data, _log.Read("r/a"));
        Assert.Equal(kept.Data.Length + deleted.Data.Length, _sync.SentBytes);
    }

    [Theory]
    [InlineData(1, 2, false)]
    [InlineData(20 * Small, 0, false)]
    [InlineData(20 * Small, 0, true)]
    public async Task Background_rounds_yield_to_an_outside_copy_until_a_commit_or_a_timeout(
        int size,
        int expectedPauses,
        bool commits
    )
    {
        ModelInode copy = Write(_files.Root, [.. Enumerable.Repeat((byte)1, size)], "copy");
        Write(_files.Root, [1]);
        int pauses = 0;
        _files.Opening = _ =>
        {
            pauses += _supervisor.IsPaused ? 1 : 0;
            _files.Write(copy, [.. copy.Data, 1]);
        };
        _sync.Poll();

        await WorkAfterAsync(1);
        await WorkAfterAsync(1);
        Assert.Equal(expectedPauses, pauses);
        Assert.Empty(ListTree());

        await (commits ? CommitAsync() : WorkAfterAsync(10));
        Assert.Equal([1], _log.Read("r/file")!);

        _files.Opening = null;
        await WorkAfterAsync(1);
        Assert.Equal(copy.Data, _log.Read("r/copy"));

        Task WorkAfterAsync(int seconds)
        {
            _clock.Advance(TimeSpan.FromSeconds(seconds));
            Assert.True(_sync.Poll());
            return _sync.WorkAsync(CancellationToken.None);
        }
    }

    private string[] ListTree() => [.. _log.ListTree(TreePath.Of("r")).Select(static each => each.Path)];

    // Accepts only what frees space while the tree has at least this size.
    private void FillDisk(long bytes = 0) =>
        _log.Applying = command =>
            _ = _log.Machine.HasRoomFor(command, isDiskFull: Tree.TotalBytes >= bytes)
                ? 0
                : throw CreateDiskFullError(Tree.TotalBytes - bytes + 1);

    private static RejectedException CreateDiskFullError(long excess) =>
        new(RejectReason.DiskFull, "The disk is full.") { ExcessBytes = excess };
}
