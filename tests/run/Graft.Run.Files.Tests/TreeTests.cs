using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>Tests the tree of one replica: databases among files, limits, bad input and concurrent readers.</summary>
public sealed class TreeTests : IAsyncDisposable
{
    private const int BlockBytes = TreeBatch.BlockBytes;

    private readonly MemoryDisk _disk = new();
    private readonly SeededRandom _random = new(1);
    private PageStateMachine _machine = null!;
    private DirectLog _log = null!;
    private PageRun _run = null!;
    private ulong _number;

    private ITreeReader Tree => _machine.Tree;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _machine.DisposeAsync();

    [Fact]
    public async Task A_commit_replaces_an_ordinary_file_and_its_stale_sidecars()
    {
        await StartAsync();
        await PutAsync("data/", "data/app.db", "data/app.db-wal", "data/app.db-journal", "data/app.db-other");

        Assert.Equal("", await CommitAsync("data/app.db", 3));

        Assert.Equal(["app.db", "app.db-other"], Names("data"));
        Assert.True(Tree.TryFind(TreePath.Of("data/app.db"), out TreeEntry entry));
        Assert.Equal((TreeEntryKind.Database, 3 * 512, 420), (entry.Kind, entry.Size, (int)entry.Attributes.Mode));
    }

    [Fact]
    public async Task A_commit_creates_missing_parents_but_replaces_no_directory()
    {
        await StartAsync();
        await PutAsync("data/", "data/file");

        Assert.Equal("", await CommitAsync("data/a/b/app.db", 1));
        Assert.Contains(
            "would replace a replicated directory",
            await CommitAsync("data/a", 1),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "'data/file', which is a file",
            await CommitAsync("data/file/x.db", 1),
            StringComparison.Ordinal
        );
        Assert.Contains("not valid", await CommitAsync("data/../x.db", 1), StringComparison.Ordinal);

        Assert.Equal([TreePath.Of("data/a/b/app.db")], Tree.ListDatabases());
    }

    [Fact]
    public async Task A_commit_with_another_page_size_replaces_the_whole_file()
    {
        await StartAsync();
        await CommitAsync("app.db", 4);
        using ITreeContent before = Tree.Open(TreePath.Of("app.db"))!;
        byte[] first = [.. Transaction.DrawFirstPage(_random, 2), .. new byte[512]];
        BinaryPrimitives.WriteUInt16BigEndian(first.AsSpan(16), 1024);
        byte[] both = [.. first, .. first];

        PageOutcome incomplete = await _run.Begin("app.db", 2, 1024, 2).SendAsync((uint[])[1], first, isLast: true);
        PageOutcome whole = await _run.Begin("app.db", 3, 1024, 2).SendAsync((uint[])[1, 2], both, isLast: true);

        Assert.Equal((PageOutcome.Refused, PageOutcome.Done), (incomplete, whole));
        Assert.Equal(4 * 512, before.Read(0, new byte[5000]));
        await ReopenAsync();
        Assert.Equal(both, Read("app.db"));
    }

    [Fact]
    public async Task A_commit_to_a_deleted_database_is_refused_unless_its_parts_have_all_pages()
    {
        await StartAsync();
        await CommitAsync("app.db", 3);
        await SendAsync(static batch => batch.TryAddDelete(TreePath.Of("app.db")));
        byte[] pages = [.. Transaction.DrawFirstPage(_random, 3), .. Transaction.DrawPage(_random)];

        PageCommit incomplete = _run.Begin("app.db", 2, Transaction.PageSize, 3);
        await incomplete.SendAsync((uint[])[1, 2], pages, isLast: true);
        await _run.Begin("app.db", 3, Transaction.PageSize, 3).SendAsync((uint[])[1, 2], pages, isLast: false);
        await ReopenAsync();
        await _log.WriteAsync(
            Transaction.Encode(PageCommandKind.Commit, _run.Number, "app.db", 3, 1, 3, [(3, pages[512..])]),
            Token
        );

        Assert.Contains("doesn't have all of its pages", incomplete.Reason, StringComparison.Ordinal);
        Assert.Equal([.. pages, .. pages[512..]], Read("app.db"));
    }

    [Fact]
    public async Task No_move_gives_a_database_a_path_that_a_transaction_could_not_name()
    {
        await StartAsync();
        await CommitAsync("r/app.db", 1);

        foreach (TreePath to in (TreePath[])[TreePath.Of(new string('x', 249)), new((byte[])[0xFF])])
        {
            BatchOutcome moved = await SendAsync(batch => batch.TryAddMove(TreePath.Of("r"), to));
            Assert.Contains("the path of a database", moved.Reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_database_can_be_moved_and_replaced_by_a_file()
    {
        await StartAsync();
        await CommitAsync("app.db", 2);
        byte[] pages = Read("app.db");
        await PutAsync("data/");

        await SendAsync(static batch => batch.TryAddMove(TreePath.Of("app.db"), TreePath.Of("data/app.db")));
        await ReopenAsync();

        Assert.Equal(pages, Read("data/app.db"));
        using (ITreeContent before = Tree.Open(TreePath.Of("data/app.db"))!)
        {
            await PutAsync("data/app.db");
            before.Pages!.Read(2, pages.AsSpan(0, 512));
            Assert.Equal(pages[512..], pages[..512]);
        }

        await ReopenAsync();
        Assert.Empty(Tree.ListDatabases());
        Assert.Equal("data/app.db"u8.ToArray(), Read("data/app.db"));
    }

    [Fact]
    public async Task Readers_see_small_transactions_whose_commit_is_deferred()
    {
        await StartAsync();
        await CommitAsync("app.db", 3);
        await CommitAsync("other.db", 3);
        byte[] expected = [.. Read("app.db"), .. new byte[3 * 512]];
        (string Name, uint Size, uint[] Numbers)[] transactions =
        [
            ("app.db", 3, [2, 2]),
            ("other.db", 3, [3]),
            ("app.db", 6, [1, 2, 5]),
        ];
        ulong index = _log.Last;

        foreach ((string name, uint size, uint[] numbers) in transactions)
        {
            (uint Number, byte[] Page)[] pages =
            [
                .. numbers.Select(number => (number, Transaction.DrawFirstPage(_random, size))),
            ];
            var batch = new CommandBatch();
            batch.Add(
                Transaction.Encode(PageCommandKind.Commit, _run.Number, name, ++_number, 0, size, pages),
                new AppliedAt(new LogIndex(++index), DateTimeOffset.UnixEpoch, 0)
            );
            await _machine.ApplyAsync(batch);
            Assert.True(_machine.TryLeaveOpen());
            Array.ForEach(name == "app.db" ? pages : [], page => page.Page.CopyTo(expected, (page.Number - 1) * 512));
        }

        using ITreeContent deferred = Tree.Open(TreePath.Of("app.db"))!;
        Assert.Equal(expected, Read("app.db"));
        await _machine.CommitAsync(
            new StateCommit(new EntryId(new Term(1), new LogIndex(index)), [], ReplacesRows: false)
        );
        using ITreeContent committed = Tree.Open(TreePath.Of("app.db"))!;
        Assert.Equal(committed.Pages!.Checksum, deferred.Pages!.Checksum);
        Assert.Equal((index, index), (deferred.Applied.Value, committed.Applied.Value));
        Assert.Equal(expected, Read("app.db"));
    }

    [Fact]
    public async Task Readers_see_small_file_changes_whose_commit_is_deferred()
    {
        await StartAsync();
        await PutAsync("data/", "data/file");
        var path = TreePath.Of("data/file");
        byte[] expected = Read("data/file");
        ulong index = _log.Last;

        // The file grows beyond the stored heap, reuses freed pages, and is cut within a stored block.
        foreach ((uint block, int size) in ((uint, int)[])[(1, 2 * BlockBytes), (1, 2 * BlockBytes), (1, 4), (2, 9000)])
        {
            byte[] written = [.. Enumerable.Repeat((byte)++index, BlockBytes)];
            (TreeBatch change, ulong upload) = (_run.NewBatch(), _run.NextUpload());
            Assert.True(Tree.TryFind(path, out TreeEntry old) && change.TryAddWrite(upload, block, written));
            Assert.True(change.TryAddPublish(path, old.Attributes, size, upload, 1, old.Version));
            var batch = new CommandBatch();
            batch.Add(change.Encode(_run.Number), new AppliedAt(new LogIndex(index), DateTimeOffset.UnixEpoch, 0));
            Array.Resize(ref expected, 3 * BlockBytes);
            written.CopyTo(expected, block * BlockBytes);
            Array.Resize(ref expected, size);

            await _machine.ApplyAsync(batch);

            Assert.True(_machine.TryLeaveOpen());
            Assert.Equal(expected, Read("data/file"));
        }

        await _machine.CommitAsync(
            new StateCommit(new EntryId(new Term(1), new LogIndex(index)), [], ReplacesRows: false)
        );
        Assert.Equal(expected, Read("data/file"));
    }

    [Fact]
    public async Task Contents_and_frozen_trees_are_unaffected_by_later_commands()
    {
        await StartAsync();
        await PutAsync("a", "b");
        ITreeContent content;
        using (IFrozenTree frozen = _machine.Freeze())
        {
            await SendAsync(static batch => batch.TryAddDelete(TreePath.Of("a")));
            content = frozen.Open(TreePath.Of("a"))!;
            Assert.Equal((2, 1), (frozen.EntryCount, Tree.EntryCount));
        }

        for (int round = 0; round < 20; round++)
        {
            await PutAsync("c", "d");
        }

        using (content)
        {
            byte[] bytes = new byte[10];
            Assert.Equal((1, (byte)'a'), (content.Read(0, bytes), bytes[0]));
        }
    }

    [Fact]
    public async Task Changes_report_moved_directories_with_their_contents_and_deletions_by_their_parent()
    {
        await StartAsync();
        await PutAsync("r/", "r/a/", "r/a/x", "r/b/", "r/c/", "r/c/y", "r/same", "gone");
        await CommitAsync("r/app.db", 1);
        Tree.ChangedSince(0, out ulong cursor);

        await CommitAsync("r/app.db", 2);
        Assert.Empty(Tree.ChangedSince(cursor, out _));
        await SendAsync(static batch =>
            batch.TryAddMove(TreePath.Of("r/a"), TreePath.Of("r/b/a"))
            && batch.TryAddDelete(TreePath.Of("r/c/y"))
            && batch.TryAddDelete(TreePath.Of("gone"))
        );

        Assert.Equal(
            ["", "r", "r/b/a", "r/b/a/x", "r/c"],
            Tree.ChangedSince(cursor, out ulong next).Select(static path => path.ToString())
        );
        Assert.Empty(Tree.ChangedSince(next, out _));
    }

    [Fact]
    public async Task Deleting_everything_leaves_the_bytes_of_an_empty_tree()
    {
        await StartAsync();

        // The header permanently records when the tree first had a root.
        await PutAsync(["r/"]);
        await SendAsync(static batch => batch.TryAddDelete(TreePath.Of("r")));
        UInt128 empty = await DigestAsync();
        await PutAsync(["r/", .. Enumerable.Range(0, 600).Select(static number => $"r/{number}")]);
        await CommitAsync("r/app.db", 5);

        await SendAsync(static batch => batch.TryAddDelete(TreePath.Of("r")));

        Assert.Equal((empty, 0, 0), (await DigestAsync(), Tree.EntryCount, Tree.TotalBytes));
    }

    [Fact]
    public async Task A_new_run_discards_staged_blocks_and_fences_the_batches_of_the_old_run()
    {
        await StartAsync();
        await SendAsync(static batch => batch.TryAddWrite(1, 0, "old"u8));
        PageRun old = _run;
        _run = await new PageLog(_log, new VirtualTime()).BeginRunAsync(Token);
        TreeBatch publish = _run.NewBatch();
        publish.TryAddPublish(TreePath.Of("a"), default, 3, upload: 1, blocks: 1);

        Assert.Equal(PageOutcome.RunIsOver, (await old.SendAsync(publish)).Outcome);
        Assert.Equal("The upload of 'a' has 0 blocks instead of 1.", (await _run.SendAsync(publish)).Reason);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/r")]
    [InlineData("r/")]
    [InlineData("r//a")]
    [InlineData("r/.")]
    [InlineData("r/..")]
    [InlineData("r/a\0b")]
    [InlineData("r/file/a")]
    [InlineData("r/missing/a")]
    public async Task A_batch_stops_at_an_invalid_path_and_keeps_the_earlier_operations(string path)
    {
        await StartAsync();
        await PutAsync("r/", "r/file");

        BatchOutcome outcome = await SendAsync(batch =>
            batch.TryAddDirectory(TreePath.Of("r/before"), default)
            && batch.TryAddDirectory(TreePath.Of(path), default)
            && batch.TryAddDirectory(TreePath.Of("r/after"), default)
        );

        Assert.Equal((PageOutcome.Refused, 1), (outcome.Outcome, outcome.Position));
        Assert.Equal(["before", "file"], Names("r"));
    }

    [Fact]
    public async Task Names_are_bytes_and_no_move_creates_a_path_beyond_the_limit()
    {
        await StartAsync();
        byte[] name = [.. Enumerable.Repeat((byte)0xFF, TreePath.NameBytesMax)];
        TreePath deepest = TreePath.Of("r");
        await PutAsync("r/");
        for (int depth = 0; depth < 15; depth++)
        {
            deepest = deepest.Child(name);
            await SendAsync(batch => batch.TryAddDirectory(deepest, default));
        }

        BatchOutcome moved = await SendAsync(batch =>
            batch.TryAddMove(TreePath.Of("r"), TreePath.Of(new string('x', 255)))
        );
        await PutAsync("r/");
        BatchOutcome tooLong = await SendAsync(static batch =>
            batch.TryAddMove(TreePath.Of(new string('x', 255)), TreePath.Of($"r/{new string('x', 254)}"))
        );
        await ReopenAsync();

        Assert.Equal((PageOutcome.Done, PageOutcome.Refused), (moved.Outcome, tooLong.Outcome));
        Assert.Equal(name, Assert.Single(Tree.List(TreePath.Of(new string('x', 255)))).Name);
    }

    [Fact]
    public async Task At_a_limit_new_entries_are_refused_and_existing_ones_can_still_change()
    {
        await StartAsync(
            new TreeLimits
            {
                EntriesMax = 3,
                DatabasesMax = 1,
                BytesMax = 4 * BlockBytes,
            }
        );
        await CommitAsync("app.db", 1);

        Assert.Contains("limit of 1 databases", await CommitAsync("more.db", 1), StringComparison.Ordinal);
        Assert.Contains("limit of 16,384 bytes", await CommitAsync("app.db", 33), StringComparison.Ordinal);
        Assert.Equal("", (await PutAsync("a", "b", "a")).Reason);
        Assert.Contains(
            "'c' can't be stored, because the limit of 3",
            (await PutAsync("c")).Reason,
            StringComparison.Ordinal
        );
        BatchOutcome large = await SendAsync(static batch => batch.TryAddWrite(99, 0, new byte[2 * BlockBytes]));
        Assert.Contains("limit of 16,384 bytes", large.Reason, StringComparison.Ordinal);
        Assert.Equal("", await CommitAsync("app.db", 32));
    }

    [Theory]
    [InlineData(4, 2, "")]
    [InlineData(3, 2, "'a/c' can't be stored, because the limit of 3")]
    [InlineData(4, 3, "The deferred operations are incomplete.")]
    public async Task Deferred_batches_are_applied_together_or_not_at_all(int entriesMax, int batches, string reason)
    {
        await StartAsync(new TreeLimits { EntriesMax = entriesMax });
        await PutAsync("a", "b");
        (TreeBatch first, TreeBatch second) = (_run.NewBatch().NewDeferred(), _run.NewBatch().NewDeferred());
        first.TryAddDirectory(TreePath.Of("a"), default);
        first.TryAddLink(TreePath.Of("a/b"), default, "one"u8);
        second.TryAddLink(TreePath.Of("a/c"), default, "two"u8);
        await SendAsync(batch => batch.TryAddDefer(99, first));
        await SendAsync(batch => batch.TryAddDefer(99, second));

        BatchOutcome outcome = await SendAsync(batch => batch.TryAddApplyDeferred(99, batches));

        await ReopenAsync();
        Assert.StartsWith(reason, outcome.Reason, StringComparison.Ordinal);
        Assert.Equal(reason.Length == 0 ? ["b", "c"] : [], Names("a"));
        Assert.Equal(
            reason.Length == 0 ? 3 : 1,
            ((string[])["a", "a/b", "a/c"]).Select(VersionAt).Where(static version => version > 0).Distinct().Count()
        );

        ulong VersionAt(string path) => Tree.TryFind(TreePath.Of(path), out TreeEntry entry) ? entry.Version : 0;
    }

    [Fact]
    public async Task No_corruption_of_a_batch_halts_the_replica_or_makes_its_state_unreadable()
    {
        await StartAsync();
        TreeBatch batch = _run.NewBatch();
        batch.TryAddDirectory(TreePath.Of("r"), default);
        batch.TryAddWrite(1, 0, "abc"u8);
        batch.TryAddPublish(TreePath.Of("r/a"), default, 3, 1, 1);
        batch.TryAddLink(TreePath.Of("r/l"), default, "a"u8);
        batch.TryAddMove(TreePath.Of("r/a"), TreePath.Of("r/b"));
        batch.TryAddAttributes(TreePath.Of("r/b"), default);
        batch.TryAddRestoring(true);
        byte[] valid = batch.Encode(_run.Number).ToArray();

        for (int at = 1; at < valid.Length; at++)
        {
            foreach (byte value in (byte[])[0, 2, byte.MaxValue])
            {
                byte[] corrupt = [.. valid];
                corrupt[at] = value;
                await _log.WriteAsync(corrupt, Token);
            }

            byte[] truncated = valid[..Math.Max(at, TreeBatch.HeadBytes)];
            BinaryPrimitives.WriteInt32LittleEndian(truncated.AsSpan(11), truncated.Length - TreeBatch.HeadBytes);
            await _log.WriteAsync(truncated, Token);
        }

        (int count, long bytes, long stored) = (Tree.EntryCount, Tree.TotalBytes, Tree.StoredBytes);
        await ReopenAsync();
        Assert.Equal(
            (count, bytes, stored, true),
            (Tree.EntryCount, Tree.TotalBytes, Tree.StoredBytes, Tree.IsRestoring)
        );
    }

    [Fact]
    public async Task A_corrupt_snapshot_is_refused_and_leaves_the_state_and_no_files()
    {
        await StartAsync();
        await PutAsync("a");
        using var saved = new MemoryStream();
        using (IStateImage image = await _machine.CaptureAsync())
        {
            await image.WriteAsync(saved, Token);
        }

        await PutAsync("b");
        int files = _disk.ListFiles("store").Count;
        byte[] corrupt = saved.ToArray();
        corrupt[corrupt.AsSpan().IndexOf("GRAFTTRE"u8)] ^= 1;

        await Assert.ThrowsAsync<InvalidDataException>(async () =>
            await _machine.RestoreAsync(new MemoryStream(corrupt))
        );

        Assert.Equal(files, _disk.ListFiles("store").Count);
        await ReopenAsync();
        Assert.Equal(["a", "b"], Names(""));
    }

    [Fact]
    public async Task A_full_disk_accepts_only_batches_that_delete()
    {
        await StartAsync();
        TreeBatch batch = _run.NewBatch();
        Assert.All(Enumerable.Range(0, 200), number => batch.TryAddDelete(TreePath.Of($"data/{number}")));
        batch.TryAddDiscard(1);
        Assert.True(_machine.HasRoomFor(batch.Encode(1), isDiskFull: true));

        batch.TryAddWrite(1, 0, "a"u8);

        Assert.False(_machine.HasRoomFor(batch.Encode(1), isDiskFull: true));
        Assert.False(_machine.HasRoomFor(PageCommand.Switch, isDiskFull: true));
    }

    private async Task StartAsync(TreeLimits? limits = null)
    {
        await OpenAsync(limits ?? new TreeLimits(), 0);
        var log = new PageLog(_log, new VirtualTime());
        await log.SwitchAsync(Token);
        _run = await log.BeginRunAsync(Token);
    }

    private async Task OpenAsync(TreeLimits limits, ulong last)
    {
        var options = new PageOptions
        {
            Directory = "/",
            Disk = _disk,
            Inline = true,
            JournalBytesMax = 100_000,
            Limits = limits,
        };
        _machine = new PageStateMachine(options, new VirtualTime());
        _log = new DirectLog(_machine, last);
        await _machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
    }

    private async Task ReopenAsync()
    {
        await _machine.DisposeAsync();
        await OpenAsync(new TreeLimits(), _log.Last);
        _run = new PageRun(new PageLog(_log, new VirtualTime()), _run.Number, Token);
    }

    private async Task<BatchOutcome> SendAsync(Func<TreeBatch, bool> add)
    {
        TreeBatch batch = _run.NewBatch();
        Assert.True(add(batch));
        return await _run.SendAsync(batch);
    }

    // A path that ends with a slash is a directory. A file contains its own path.
    private Task<BatchOutcome> PutAsync(params string[] paths) => SendAsync(batch => Array.TrueForAll(paths, path =>
            {
                (TreePath bytes, ulong upload) = (TreePath.Of(path.TrimEnd('/')), _run.NextUpload());
                return path.EndsWith('/')
                    ? batch.TryAddDirectory(bytes, default)
                    : batch.TryAddWrite(upload, 0, bytes.Bytes.Span)
                        && batch.TryAddPublish(bytes, new EntryAttributes(420, 0, 0, 0), path.Length, upload, 1);
            }));

    // Writes all pages of a database, and returns the reason for a refusal.
    private async Task<string> CommitAsync(string name, int size)
    {
        PageCommit commit = _run.Begin(name, ++_number, Transaction.PageSize, (uint)size);
        uint[] numbers = [.. Enumerable.Range(1, size).Select(static page => (uint)page)];
        byte[] pages =
        [
            .. Transaction.DrawFirstPage(_random, (uint)size),
            .. numbers.Skip(1).SelectMany(_ => Transaction.DrawPage(_random)),
        ];
        await commit.SendAsync(numbers, pages, isLast: true);
        return commit.Reason;
    }

    private string[] Names(string directory) =>
        [.. Tree.List(TreePath.Of(directory)).Select(static child => Encoding.UTF8.GetString(child.Name))];

    private byte[] Read(string path)
    {
        using ITreeContent content = Tree.Open(TreePath.Of(path))!;
        byte[] bytes = new byte[content.Entry.Size];
        content.Read(0, bytes);
        return bytes;
    }

    private async Task<UInt128> DigestAsync()
    {
        using IStateDigest? digest = await _machine.BeginDigestAsync();
        return await digest!.ComputeAsync(Token);
    }
}
