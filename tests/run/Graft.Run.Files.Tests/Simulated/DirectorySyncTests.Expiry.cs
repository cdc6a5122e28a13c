using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

// The bounds of the trash, and deletions on a full cluster.
public sealed partial class DirectorySyncTests
{
    private const int Unit = 4 * TreeBatch.BlockBytes;

    // The size of the unpublished blocks that RejectAbove has accepted.
    private long _stagedBytes;

    [Fact]
    public async Task Each_deletion_expires_by_its_own_age()
    {
        ModelInode[] files = [Write(_files.Root, [1], "a"), Write(_files.Root, [1], "b")];
        await CommitAsync();
        await DeleteSlowlyAsync(files[0]);
        await PassTimeAsync(23 * Hour);
        await DeleteSlowlyAsync(files[1]);
        Assert.Equal(["r/a", "r/b"], ListTrash());

        await PassTimeAsync(1.1 * Hour);
        Assert.Equal(["r/b"], ListTrash());
        await PassTimeAsync(23 * Hour);

        Assert.Equal((default, 1), (Tree.TrashSize, Tree.EntryCount));
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task A_retention_of_zero_empties_the_trash_and_keeps_nothing()
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [1], "b"));
        await CommitAsync();
        _files.Delete(a);
        await CommitAsync();

        await BeginRunAsync(_context with { Trash = _context.Trash with { Retention = TimeSpan.Zero } });
        Assert.Equal(default, Tree.TrashSize);
        _log.Applied = () => Assert.Equal(default, Tree.TrashSize);
        await DeleteSlowlyAsync(b);

        Assert.Empty(ListTree());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Short_lived_files_stay_within_the_bound(bool limitsBytes)
    {
        const int Live = 20;
        (int count, int extra) = limitsBytes ? (2000, 200) : TestTier.Size((2000, 200), (100_000, 10_000));
        TrashPolicy policy = limitsBytes
            ? _context.Trash with
            {
                ExtraBytes = extra * TreeBatch.BlockBytes,
            }
            : _context.Trash with
            {
                ExtraEntries = extra,
            };
        await BeginRunAsync(_context with { Trash = policy, Limits = new() });
        ModelInode directory = AddDirectory("sessions");
        for (int first = 0; first < count; first += Live)
        {
            ModelInode[] files = [.. Enumerable.Range(first, Live).Select(n => Write(directory, [1], $"{n}"))];
            await CommitAsync();
            Array.ForEach(files, _files.Delete);
            await CommitAsync();
            _clock.Advance(TimeSpan.FromMilliseconds(300));

            Assert.InRange(limitsBytes ? Tree.TrashSize.Bytes : Tree.TrashSize.Entries, 1, extra + Live + 2);
        }

        int[] kept = [.. ListTrash().Select(static path => int.Parse(path.Split('/')[^1], provider: null)).Order()];
        Assert.InRange(kept.Length, extra / 2, extra + Live);
        Assert.Equal(Enumerable.Range(count - kept.Length, kept.Length), kept);
        Assert.Contains("size limit", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deletion_that_exceeds_the_extra_size_survives_a_failover()
    {
        SyncContext small = _context with { Trash = _context.Trash with { ExtraEntries = 30, ExtraBytes = 30 } };
        await BeginRunAsync(small);
        ModelInode directory = AddDirectory("uploads");
        ModelInode[] files = [.. Enumerable.Range(0, 200).Select(n => Write(directory, [1], $"{n}"))];
        await CommitAsync();
        foreach (ModelInode[] part in files.Chunk(50))
        {
            Array.ForEach(part, _files.Delete);
            await CommitAsync();
            _clock.Advance(Hour);
        }

        await BeginRunAsync(small);
        await PassTimeAsync(Hour);

        Assert.Equal(files.Length, ListTrash().Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_that_lacks_space_expires_the_oldest_deletions_and_succeeds(bool isTransaction)
    {
        ModelInode[] files = [.. "abc".Select(name => WriteLarge(_files.Root, $"{name}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files);
        FillDisk(Tree.TotalBytes);

        _ = isTransaction ? await AddDatabaseAsync("new") : WriteLarge(_files.Root, "new");
        await CommitAsync();

        Assert.Equal(["r/new"], ListTree());
        Assert.Equal(["r/b", "r/c"], ListTrash());
        Assert.Contains("needs the space", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    // The leader notices the freed space only after two more rejections.
    [InlineData(3 * Unit / 2, 3, 8)]
    // Even an empty trash wouldn't be enough, or the size of the data isn't the cause.
    [InlineData((10 * Unit) + 1, int.MaxValue, 10)]
    [InlineData(0, int.MaxValue, 10)]
    // Freeing space has no effect, so the pauses grow: 5, 10, 20 and 40 seconds.
    [InlineData(1, int.MaxValue, 6)]
    public async Task A_minute_of_rejections_expires_only_the_deletions_that_may_help(
        long excess,
        int rejections,
        int kept
    )
    {
        await FillTrashAsync();
        long start = _clock.GetTimestamp();
        _log.Applying = command =>
        {
            if (!_log.Machine.HasRoomFor(command, isDiskFull: true) && rejections-- > 0)
            {
                _clock.Advance(TimeSpan.FromSeconds(2));
                throw CreateDiskFullError(excess);
            }
        };

        Write(_files.Root, [1], "new");
        string? failure = await TryCommitAsync();
        Assert.Equal(rejections < 0, failure is null);
        while (failure is not null && _clock.GetElapsedTime(start) < TimeSpan.FromMinutes(1))
        {
            failure = await TryCommitAsync();
        }

        Assert.Equal(Enumerable.Range(10 - kept, kept).Select(static n => $"r/{n}"), ListTrash());
    }

    [Theory]
    [InlineData(1, 40, "r/b")]
    [InlineData(1, 150, "r/a r/b")]
    [InlineData(30, 5, "r/a r/b")]
    public async Task The_trash_gives_way_at_the_limit_on_bytes_only_to_files_that_then_fit(
        int count,
        int blocks,
        string kept
    )
    {
        await FillTrashBelowLimitAsync();

        for (int i = 0; i < count; i++)
        {
            WriteBlocks($"new{i}", blocks);
        }

        await TryCommitAsync();
        await TryCommitAsync();

        Assert.Equal(kept, string.Join(' ', ListTrash()));
        Assert.Equal(count * blocks < 100 ? "r/new0" : "", string.Join(' ', ListTree()));
    }

    [Fact]
    public async Task The_trash_gives_way_before_the_limit_on_bytes_is_reached()
    {
        await FillTrashBelowLimitAsync();
        WriteBlocks("new", 25);
        await CommitAsync();

        await _sync.KeepHeadroomAsync();

        Assert.Equal(["r/b"], ListTrash());
    }

    [Fact]
    public async Task A_database_leaves_the_space_below_the_limit_on_bytes_to_the_files()
    {
        await FillTrashBelowLimitAsync();
        (long Stored, long Capacity) before = _log.Machine.Usage;

        await AddDatabaseAsync("app.db");

        (long stored, long capacity) = _log.Machine.Usage;
        Assert.True(stored > before.Stored);
        Assert.Equal(before.Capacity - before.Stored, capacity - stored);
    }

    [Theory]
    // The disk has space for 4 units, and the trash has 10.
    [InlineData(1, 8, 6)]
    [InlineData(1, 14, 0)]
    [InlineData(1, 15, 10)]
    [InlineData(14, 1, 0)]
    [InlineData(15, 1, 10)]
    public async Task Rejected_batches_expire_the_trash_only_for_files_that_then_fit(int count, int units, int kept)
    {
        await FillTrashAsync();
        RejectAbove(14 * Unit);

        ModelInode directory = AddDirectory("new");
        for (int i = 0; i < count; i++)
        {
            WriteUnits(directory, units, $"{i}");
        }

        await TryCommitAsync();
        string? failure = await TryCommitAsync();

        Assert.Equal(count * units <= 14, failure is null);
        Assert.Equal(kept, ListTrash().Length);
    }

    [Theory]
    [InlineData(14, 0)]
    [InlineData(15, 10)]
    public async Task A_file_that_is_staged_before_it_arrives_expires_the_trash_only_if_it_then_fits(
        int units,
        int kept
    )
    {
        await FillTrashAsync();
        RejectAbove(14 * Unit);
        ModelInode video = WriteUnits(AddDirectory("cache"), units, "video");
        using ILocalFile file = _files.Open(video);

        Task staging = _sync.StageAsync(TreePath.Of("r/video"), file, CancellationToken.None);
        while (!staging.IsCompleted)
        {
            await _sync.WorkAsync(CancellationToken.None);
        }

        _files.Rename(video, _files.Root, "video");
        string? failure = await TryCommitAsync();

        Assert.Equal((units == 14, kept), (failure is null, ListTrash().Length));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_holes_of_a_sparse_file_do_not_keep_the_trash_from_giving_way(bool isArriving)
    {
        await FillTrashAsync();
        ModelInode image = Write(
            isArriving ? AddDirectory("cache") : _files.Root,
            [.. Enumerable.Range(0, 30 * Unit).Select(static at => (byte)(at / Unit % 10 == 5 ? 1 : 0))],
            "image"
        );
        using ILocalFile file = _files.Open(image);
        _ = isArriving ? _sync.StageAsync(TreePath.Of("r/image"), file, CancellationToken.None) : null;

        // The file has 3 units of data, and the trash has 10.
        Assert.False(await _run.FreeSpace!(new SpaceShortage(8 * Unit, 100)));
        Assert.True(await _run.FreeSpace!(new SpaceShortage(7 * Unit, 100)));
    }

    [Theory]
    [InlineData(0, 9)]
    [InlineData(100, 10)]
    public async Task A_file_that_cannot_fit_keeps_the_trash_from_batches_but_not_transactions(int batch, int kept)
    {
        await FillTrashAsync();
        WriteUnits(_files.Root, 15, "video");

        bool isFreed = await _run.FreeSpace!(new SpaceShortage(Unit, batch));

        Assert.Equal((kept < 10, kept), (isFreed, ListTrash().Length));
    }

    [Theory]
    // The disk has space for 4 units, and the trash has 10.
    [InlineData("rewritten", 14, 0)]
    [InlineData("rewritten", 15, 10)]
    [InlineData("replaced", 15, 10)]
    [InlineData("filled", 15, 10)]
    public async Task Overwriting_a_file_expires_the_trash_only_if_the_new_data_then_fits(
        string change,
        int units,
        int kept
    )
    {
        ModelInode image = Write(_files.Root, Repeat(change == "filled" ? 0 : 1), "image");
        await FillTrashAsync();
        RejectAbove(Tree.TotalBytes + (4 * Unit));
        if (change == "replaced")
        {
            _files.Delete(image);
            Write(_files.Root, Repeat(2), "image");
        }
        else
        {
            _files.Write(image, Repeat(2));
        }

        await TryCommitAsync();
        string? failure = await TryCommitAsync();

        Assert.Equal((units == 14, kept), (failure is null, ListTrash().Length));

        byte[] Repeat(int value) => [.. Enumerable.Repeat((byte)value, units * Unit)];
    }

    [Theory]
    // Every block of the first file is compared, but only samples of the second.
    [InlineData(256, 8, 0)]
    [InlineData(4800, 120, 15)]
    public async Task Scattered_overwrites_expire_the_trash_only_if_they_then_fit(int blocks, int stride, int error)
    {
        const int Block = TreeBatch.BlockBytes;
        byte[] data = new byte[blocks * Block];
        data.AsSpan().Fill(1);
        ModelInode image = Write(_files.Root, [.. data], "image");
        ModelInode deleted = WriteUnits(_files.Root, 20, "deleted");
        await CommitAsync();
        await DeleteSlowlyAsync(deleted);
        for (int block = 1; block < blocks; block += stride)
        {
            data[block * Block] = 2;
        }

        _files.Write(image, data);

        long spare = (20 * Unit) - (blocks / stride * Block);
        Assert.False(await _run.FreeSpace!(new SpaceShortage(spare + ((error + 1) * Block), 100)));
        Assert.True(await _run.FreeSpace!(new SpaceShortage(spare - (error * Block), 100)));
    }

    [Fact]
    public async Task The_estimate_for_a_fragmented_file_needs_no_sample_of_every_extent()
    {
        const int Block = TreeBatch.BlockBytes;
        const int Extents = 4200;
        byte[] data = new byte[2 * Extents * Block];
        ModelInode image = Write(_files.Root, data, "image");
        await FillTrashAsync();
        for (int i = 0; i < Extents; i++)
        {
            data.AsSpan(2 * i * Block, Block).Fill(1);
        }

        _files.Write(image, data);
        long read = _files.ReadBytes;

        long growth = _sync.Unpublished.MeasureGrowth();

        Assert.Equal(Extents * Block, growth);
        Assert.InRange((_files.ReadBytes - read) / Block, 1, 4097);
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 2)]
    public async Task A_deleted_file_frees_its_stored_blocks_instead_of_its_length(int blocks, int kept)
    {
        ModelInode[] files = [Write(_files.Root, [1, .. new byte[30 * Unit], 1], "sparse"), Write(_files.Root, [1])];
        await CommitAsync();
        await DeleteSlowlyAsync(files);

        await _run.FreeSpace!(new SpaceShortage(blocks * TreeBatch.BlockBytes, 0));

        Assert.Equal(kept, ListTrash().Length);
    }

    [Theory]
    [InlineData(36, true)]
    [InlineData(37, false)]
    public async Task Each_small_file_needs_a_whole_block_of_the_trash(int count, bool fits)
    {
        await FillTrashAsync();
        for (int i = 0; i < count; i++)
        {
            Write(_files.Root, [1], $"new{i}");
        }

        Assert.Equal(fits, await _run.FreeSpace!(new SpaceShortage(Unit, 100)));
    }

    [Fact]
    public async Task A_small_file_that_is_rewritten_and_grows_needs_one_block()
    {
        ModelInode[] files = [.. Enumerable.Range(0, 36).Select(n => Write(_files.Root, [1], $"small{n}"))];
        await FillTrashAsync();
        Array.ForEach(files, file => _files.Write(file, [2, 2]));

        Assert.True(await _run.FreeSpace!(new SpaceShortage(Unit, 100)));
    }

    [Fact]
    public async Task A_nearly_equal_replacement_does_not_keep_the_trash_from_giving_way()
    {
        ModelInode image = WriteUnits(_files.Root, 64, "image");
        await FillTrashAsync();
        _files.Delete(image);
        Write(_files.Root, [2, .. image.Data[1..^1], 2], "image");

        Assert.True(await _run.FreeSpace!(new SpaceShortage(9 * Unit, 100)));
    }

    [Fact]
    public async Task Renamed_patched_and_excluded_files_do_not_keep_the_trash_from_giving_way()
    {
        ModelInode album = AddDirectory("album");
        WriteUnits(album, 20, "moved");
        (ModelInode log, ModelInode image) = (WriteUnits(_files.Root, 20, "log"), WriteUnits(_files.Root, 20, "image"));
        await FillTrashAsync();
        RejectAbove(Tree.TotalBytes);

        _files.Rename(album, _files.Root, "photos");
        _files.Write(log, [.. log.Data, 1]);
        _files.Rename(log, _files.Root, "log.1");
        _files.Write(image, [2, .. image.Data[1..]]);
        WriteUnits(AddDirectory("cache"), 20, "excluded");
        WriteUnits(_files.Root, 4, "new");
        await CommitAsync();

        Assert.Equal(5, ListTrash().Length);
    }

    [Theory]
    [InlineData(10, 1, 3)]
    [InlineData(40, 10, 10)]
    public async Task The_trash_makes_headroom_during_a_round_only_for_a_file_that_fits(
        int units,
        int keptMin,
        int keptMax
    )
    {
        await BeginRunWithCapacityAsync(13 * Unit);
        await FillTrashAsync();
        RejectAbove(22 * Unit);
        bool isExpiring = false;
        _log.Applied = () =>
        {
            if (!isExpiring && _stagedBytes > 0)
            {
                isExpiring = true;
                Assert.True(_sync.KeepHeadroomAsync().AsTask().IsCompletedSuccessfully);
                isExpiring = false;
            }
        };

        WriteUnits(_files.Root, units, "new");
        string? failure = await TryCommitAsync();

        Assert.Equal(units == 10, failure is null);
        Assert.InRange(ListTrash().Length, keptMin, keptMax);
    }

    [Theory]
    [InlineData(42, 10)]
    [InlineData(11, 9)]
    public async Task The_holes_of_a_sparse_file_do_not_count_toward_the_capacity(int capacity, int kept)
    {
        await BeginRunAsync(
            _context with
            {
                Trash = _context.Trash with { FindUsage = () => (_log.Machine.Usage.Stored, capacity * Unit) },
            }
        );
        Write(_files.Root, new byte[30 * Unit], "image");
        await FillTrashAsync();

        await _sync.KeepHeadroomAsync();

        Assert.Equal(kept, ListTrash().Length);
    }

    [Fact]
    public async Task The_trash_stays_while_the_roots_alone_exceed_the_capacity()
    {
        await BeginRunWithCapacityAsync(Unit - 1);
        ModelInode[] files = [.. "ab".Select(name => WriteUnits(_files.Root, 1, $"{name}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files[0]);

        await _sync.KeepHeadroomAsync();

        Assert.Equal(["r/a"], ListTrash());
    }

    [Theory]
    [InlineData(0, "r/a r/b r/c")]
    [InlineData(34 * Unit / 10, "r/a r/b r/c")]
    [InlineData(32 * Unit / 10, "r/b r/c")]
    [InlineData(2 * Unit, "r/c")]
    public async Task The_trash_leaves_a_tenth_of_the_capacity_free(long capacity, string expected)
    {
        await BeginRunWithCapacityAsync(capacity);
        ModelInode[] files = [.. "abc".Select(name => WriteUnits(_files.Root, 1, $"{name}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files);

        await _sync.KeepHeadroomAsync();

        Assert.Equal(expected, string.Join(' ', ListTrash()));
    }

    [Fact]
    public async Task The_trash_gets_half_of_the_capacity_that_the_roots_leave()
    {
        await BeginRunWithCapacityAsync(11 * Unit);

        for (int i = 0; i < 10; i++)
        {
            ModelInode file = WriteUnits(_files.Root, 1, "file");
            await CommitAsync();
            await DeleteSlowlyAsync(file);
            await _sync.KeepHeadroomAsync();
        }

        Assert.Equal(6 * Unit, Tree.TrashSize.Bytes);
    }

    [Fact]
    public async Task A_commit_that_lacks_space_expires_the_trash_without_a_round()
    {
        ModelInode database = await AddDatabaseAsync("app.db");
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        await DeleteSlowlyAsync(file);
        FillDisk(Tree.TotalBytes);

        PageOutcome outcome = await _run.Begin(database.Path, 2, Transaction.PageSize, 1)
            .SendAsync((uint[])[1], database.Data, isLast: true);

        Assert.Equal((PageOutcome.Done, 0), (outcome, Tree.TrashSize.Files));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(120)]
    public async Task A_full_cluster_accepts_deletions_and_then_the_file_that_they_make_room_for(int count)
    {
        ModelInode[] files = [.. Enumerable.Range(0, count).Select(n => Write(_files.Root, [1], $"{n}".PadLeft(250)))];
        await CommitAsync();
        FillDisk(Tree.TotalBytes);

        Array.ForEach(files, _files.Delete);
        await CommitAsync();
        Assert.Equal((0, count), (ListTree().Length, ListTrash().Length));
        Write(_files.Root, [2]);
        await CommitAsync();

        Assert.Equal(["r/file"], ListTree());
    }

    [Theory]
    [InlineData(100, "r/new")]
    [InlineData(4 * Small, "r/old")]
    public async Task A_full_cluster_accepts_a_deletion_only_together_with_the_earlier_changes(
        int size,
        string expected
    )
    {
        ModelInode old = WriteLarge(_files.Root, "old");
        await CommitAsync();
        FillDisk();

        Write(_files.Root, [.. Enumerable.Repeat((byte)1, size)], "new");
        _files.Delete(old);
        string? failure = await TryCommitAsync();

        Assert.Equal([expected], ListTree());
        Assert.Equal(expected == "r/old", _sync.IsDiskFull);
        Assert.Equal(_sync.IsDiskFull, failure?.Contains("graft exec", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_full_cluster_judges_a_deletion_by_its_stored_blocks(bool isSparse)
    {
        Write(_files.Root, isSparse ? new byte[Unit] : [1], "old");
        await CommitAsync();
        TreeBatch batch = _run.NewBatch();
        batch.TryAddWrite(1, 0, "a line in a log"u8);
        batch.TryAddDelete(TreePath.Of("r/old"));

        Assert.Equal(!isSparse, _log.Machine.HasRoomFor(batch.Encode(1), isDiskFull: true));
    }

    [Fact]
    public async Task The_trash_gives_way_at_the_limit_on_entries()
    {
        ModelInode[] files = [.. Enumerable.Range(0, EntriesMax - 20).Select(n => Write(_files.Root, [], $"{n}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files[..3]);

        while (ListTrash().Length == 3)
        {
            Write(_files.Root, [], $"new{Tree.EntryCount}");
            await CommitAsync();
        }

        Assert.Equal(["r/1", "r/2"], ListTrash());
        Assert.InRange(Tree.EntryCount, EntriesMax - 3, EntriesMax);
    }

    [Fact]
    public async Task A_tree_without_room_for_the_trash_accepts_deletions_and_logs_them()
    {
        ModelInode[] files = [.. Enumerable.Range(1, EntriesMax - 1).Select(n => Write(_files.Root, [], $"{n}"))];
        await CommitAsync();

        await DeleteSlowlyAsync(files[0]);

        Assert.Equal(EntriesMax - 1, Tree.EntryCount);
        Assert.Contains("r/1 can't be undone", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deleted_databases_never_use_up_the_limit_on_databases()
    {
        const int DatabasesMax = 20;
        await BeginRunAsync(_context with { Limits = new() { DatabasesMax = DatabasesMax } });
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        await DeleteSlowlyAsync(file);

        for (int i = 0; i < 2 * DatabasesMax; i++)
        {
            await DeleteDatabaseAsync(await AddDatabaseAsync($"{i}.db"));
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(["r/file", "r/36.db", "r/37.db", "r/38.db", "r/39.db"], ListTrash());
    }

    private async Task BeginRunWithCapacityAsync(long capacity) =>
        await BeginRunAsync(
            _context with
            {
                Trash = _context.Trash with { FindUsage = () => (Tree.StoredBytes + _stagedBytes, capacity) },
            }
        );

    private ModelInode WriteUnits(ModelInode directory, int units, string name) =>
        Write(directory, [.. Enumerable.Repeat((byte)1, units * Unit)], name);

    private ModelInode WriteBlocks(string name, int count) =>
        Write(_files.Root, [.. Enumerable.Repeat((byte)1, count * TreeBatch.BlockBytes)], name);

    // Limits the tree to 100 blocks, and gives the trash two folders of 35 blocks each.
    private async Task FillTrashBelowLimitAsync()
    {
        var limits = new TreeLimits { BytesMax = 100 * TreeBatch.BlockBytes };
        await _log.DisposeAsync();
        _log = await LocalPageLog.OpenAsync(_clock, limits);

        // As with the real limit, a batch is smaller than the tenth that the trash leaves free.
        _log.CommandBytesMax = 24 << 10;
        TrashPolicy policy = _context.Trash with { FindUsage = () => _log.Machine.Usage };
        _context = _context with { Tree = Tree, Limits = limits, Trash = policy };
        await DirectoryImport.RunAsync(_context, await _log.BeginRunAsync(), [], CancellationToken.None);
        await BeginRunAsync();
        ModelInode[] files = [WriteBlocks("a", 35), WriteBlocks("b", 35)];
        await CommitAsync();
        await DeleteSlowlyAsync(files);
    }

    // Gives the trash ten folders of one unit each.
    private async Task FillTrashAsync()
    {
        ModelInode[] files = [.. Enumerable.Range(0, 10).Select(n => WriteUnits(_files.Root, 1, $"{n}"))];
        await CommitAsync();
        await DeleteSlowlyAsync(files);
    }

    // Rejects each batch with which the tree and the staged blocks would exceed a size.
    private void RejectAbove(long bytes) =>
        _log.Applying = command =>
        {
            (long written, bool endsUploads) = (0, false);
            var reader = new TreeBatchReader();
            for (bool isBatch = reader.TryBegin(command); isBatch && !reader.IsAtEnd; )
            {
                TreeOperation operation = reader.TryRead()!.Value;
                written += operation.Kind == TreeOperationKind.Write ? operation.Bytes.Length : 0;
                endsUploads |= operation is { Kind: not TreeOperationKind.Write, Upload: not 0 };
            }

            long excess = Tree.TotalBytes + _stagedBytes + written - bytes;
            _stagedBytes =
                written > 0 && excess > 0 ? throw CreateDiskFullError(excess)
                : endsUploads ? 0
                : _stagedBytes + written;
        };

    // Lists the former paths of the deleted files, oldest first.
    private string[] ListTrash() =>
        [
            .. from folder in TrashFolder.List(Tree)
            from each in _log.ListTree(folder.Path)
            where each.Entry.Kind != TreeEntryKind.Directory
            select each.Path[(folder.Path.Bytes.Length + 1)..],
        ];

    private async Task PassTimeAsync(TimeSpan time)
    {
        _clock.Advance(time);
        await (_sync.Poll() ? _sync.WorkAsync(CancellationToken.None) : Task.CompletedTask);
    }
}
