using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Files that are open for writing.
public sealed partial class DirectorySyncTests
{
    private const int Parent = 100;

    private bool IsCommitImmediate => _sync.WaitAsync(CancellationToken.None).AsTask().IsCompleted;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_commit_waits_for_an_overwrite_in_an_open_file_and_reads_only_a_reported_range(bool isReported)
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        Open(file);
        await CommitAsync();
        long before = _files.ReadBytes;

        _files.Write(
            file,
            [.. file.Data.AsSpan(0, Small), 1, .. file.Data.AsSpan(Small + 1)],
            isReported ? [(Small, Small + 1)] : null
        );
        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
        Assert.Equal(isReported ? TreeBatch.BlockBytes : file.Data.Length, _files.ReadBytes - before);
    }

    [Fact]
    public async Task A_file_is_listed_as_costly_only_while_small_changes_keep_causing_full_comparisons()
    {
        ModelInode file = Write(_files.Root, new byte[8 * Small]);
        await CommitAsync();

        await ChangeAsync(20, bytes: file.Data.Length, reported: null);
        await ChangeAsync(15, bytes: 1, reported: null);
        Assert.Empty(_sync.ListCostly());
        await ChangeAsync(1, bytes: 1, reported: null);
        Assert.Equal([new CostlyFile(TreePath.Of("r/file"), file.Data.Length, "untracked")], _sync.ListCostly());
        await ChangeAsync(1, bytes: 1, reported: [(0, 1)]);
        Assert.Empty(_sync.ListCostly());

        await ChangeAsync(1, bytes: 1, reported: null);
        Assert.Single(_sync.ListCostly());
        _clock.Advance(TimeSpan.FromMinutes(10));
        Assert.Empty(_sync.ListCostly());

        async Task ChangeAsync(int times, int bytes, (long From, long To)[]? reported)
        {
            for (int i = 0; i < times; i++)
            {
                byte[] data = [.. file.Data];
                data.AsSpan(0, bytes).Fill((byte)(data[0] + 1));
                _files.Write(file, data, reported);
                await CommitAsync();
            }
        }
    }

    [Fact]
    public async Task A_write_that_nothing_reported_is_sent_at_the_end_of_the_run()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        await CommitAsync();

        _files.Write(file, [1, .. file.Data], reported: []);
        await CommitAsync();
        await _sync.EndAsync(mayFlush: true, CancellationToken.None);

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "The run has ended.")]
    public async Task After_a_run_the_barrier_passes_only_if_its_last_changes_were_sent(bool mayFlush, string? expected)
    {
        WriteLarge(_files.Root, "a");

        await _sync.EndAsync(mayFlush, CancellationToken.None);

        Assert.Equal(expected, await _sync.WaitAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Only_the_tail_of_a_log_is_read_even_if_it_is_closed_renamed_or_linked(int links)
    {
        ModelInode log = WriteLarge(_files.Root, "a");
        log.Links = (ulong)links;
        await CommitAsync();
        long before = _files.ReadBytes;

        foreach (string name in (string[])["b", "c"])
        {
            _files.Write(log, [.. log.Data, 2], reported: []);
            _files.Close(Open(log), Parent);
            _files.Rename(log, _files.Root, name);
            await CommitAsync();
        }

        Assert.Equal(log.Data, _log.Read(log.Path));
        Assert.InRange(_files.ReadBytes - before, 0, TreeBatch.BlockBytes);
    }

    [Theory]
    [InlineData(3 * Small, 0, false)]
    [InlineData(3 * Small, 0, true)]
    [InlineData(3 * Small, 10, false)]
    [InlineData(Small, 10, false)]
    public async Task A_commit_waits_for_all_of_an_outside_copy_over_a_file(int size, int tracked, bool closesLate)
    {
        ModelInode file = await CommitTrackedAsync(size);

        _files.Write(file, [.. Enumerable.Repeat((byte)2, 4 * Small)], tracked == 0 ? [] : [(0, tracked)]);
        await (closesLate ? CommitAsync() : Task.CompletedTask);
        _files.Close(Open(file), Parent);
        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Fact]
    public async Task The_stale_ranges_of_a_small_file_are_ignored_when_it_grows()
    {
        ModelInode file = await CommitTrackedAsync(100);

        _files.Write(file, [.. Enumerable.Repeat((byte)2, 4 * Small)], [(50, 60)]);
        await CommitAsync();
        long before = _files.ReadBytes;
        await _sync.EndAsync(mayFlush: true, CancellationToken.None);

        Assert.Equal(file.Data, _log.Read(file.Path));

        // The end of a run reads every file that was only partly compared.
        Assert.Equal(before, _files.ReadBytes);
    }

    [Fact]
    public async Task An_outside_copy_over_staged_blocks_is_published_whole()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        _supervisor.Settling = () =>
        {
            _supervisor.Settling = null;
            _files.Write(file, new byte[4 * Small], reported: []);
            _files.Close(Open(file), Parent);
        };

        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Theory]
    [InlineData(Small, 0)]
    [InlineData(20 * Small, 50)]
    public async Task An_unreported_byte_is_sent_at_the_close_or_soon_after_it_in_a_large_file(int size, int polls)
    {
        ModelInode file = await CommitTrackedAsync(size);
        byte[] edited = [.. file.Data, 1];
        edited[5000] = 2;

        _files.Write(file, edited, reported: []);
        _files.Close(Open(file), Parent);
        await CommitAsync();
        _files.Rename(file, _files.Root, "renamed");
        await CommitAsync();
        await PollRepeatedlyAsync(polls);

        Assert.Equal(edited, _log.Read(file.Path));
    }

    [Fact]
    public async Task A_commit_waits_for_a_writer_that_the_supervisor_notices_only_at_the_close()
    {
        ModelInode file = await CommitTrackedAsync(20 * Small);
        byte[] edited = [.. file.Data, 1];
        edited[5000] = 2;
        _files.Write(file, edited, reported: []);
        await CommitAsync();

        _files.Close(Open(file), Parent);
        file.Written = null;
        await CommitAsync();

        Assert.Equal(edited, _log.Read(file.Path));
    }

    [Fact]
    public async Task A_round_sends_the_waiting_transaction_together_with_an_appended_line()
    {
        ModelInode log = await CommitTrackedAsync(20 * Small);
        _files.Write(log, [.. log.Data, 2], reported: []);
        byte[] page = Transaction.DrawFirstPage(new Consensus.SeededRandom(1), 1);
        var commit = new WaitingCommit(_run.Begin("db", 1, page.Length, 1), (uint[])[1], page, _log.Machine);

        ValueTask<string?> barrier = _sync.WaitAsync(commit, CancellationToken.None);
        await _sync.WorkAsync(CancellationToken.None);

        Assert.Null(await barrier);
        Assert.Equal(PageOutcome.Done, commit.Outcome?.Outcome);
        Assert.Equal(log.Data, _log.Read(log.Path));
    }

    [Fact]
    public async Task A_large_log_that_is_closed_before_every_commit_is_rarely_compared()
    {
        ModelInode log = await CommitTrackedAsync(20 * Small);
        long before = _files.ReadBytes;

        for (int line = 0; line < 30; line++)
        {
            _files.Write(log, [(byte)line, .. log.Data.AsSpan(1), 2], [(0, 1)]);
            _files.Close(Open(log), Parent);
            await CommitAsync();
            await PollRepeatedlyAsync(5);
        }

        Assert.Equal(log.Data, _log.Read(log.Path));
        Assert.InRange(_files.ReadBytes - before, log.Data.Length, 2 * log.Data.Length);
    }

    [Fact]
    public async Task A_commit_waits_for_writes_to_a_temporary_file_after_it_was_linked()
    {
        ModelInode file = Link("a");
        await CommitAsync();
        _files.Rename(file, AddDirectory("new"), "b");
        await CommitAsync();

        _files.Write(file, [1]);
        await CommitAsync();

        Assert.Equal(file.Data, _log.Read("r/new/b"));
    }

    [Fact]
    public async Task Files_that_were_linked_and_closed_give_up_their_watches()
    {
        _files.WatchLimit = 400;
        ModelInode open = Link("open");
        for (int i = 0; i < 600; i++)
        {
            Link($"{i}").Descriptors.Clear();
            _clock.Advance(TimeSpan.FromMilliseconds(100));
            await (i % 100 == 99 ? CommitAsync() : Task.CompletedTask);
        }

        _files.Write(open, [1]);
        await CommitAsync();

        Assert.False(_sync.HasUnwatchedLinks);
        Assert.Equal(open.Data, _log.Read(open.Path));
    }

    [Fact]
    public async Task A_directory_takes_the_watch_of_a_linked_file_and_that_is_reported()
    {
        _files.WatchLimit = 2;
        Write(_files.Root, [1]).Links = 2;
        await CommitAsync();
        bool wasReported = _sync.HasUnwatchedLinks;

        AddDirectory("d");
        await CommitAsync();

        Assert.Equal((false, true, false), (wasReported, _sync.HasUnwatchedLinks, _sync.HasUnwatched));
    }

    private static ModelDescriptor Open(ModelInode file)
    {
        file.Descriptors.Add(new ModelDescriptor(file, isAppend: false) { Processes = { Parent } });
        return file.Descriptors[^1];
    }

    private async Task<ModelInode> CommitTrackedAsync(int size)
    {
        ModelInode file = _files.Add(_files.Root, "file", LocalKind.File);
        _files.Write(file, [.. Enumerable.Repeat((byte)1, size)], reported: []);
        await CommitAsync();
        return file;
    }

    private async Task PollRepeatedlyAsync(int count)
    {
        for (int poll = 0; poll < count; poll++)
        {
            _clock.Advance(TimeSpan.FromMilliseconds(20));
            await (_sync.Poll() ? _sync.WorkAsync(CancellationToken.None) : Task.CompletedTask);
        }
    }

    private ModelInode Link(string name)
    {
        ModelInode file = _files.Add(_files.Root, name, LocalKind.File);
        file.IsLinked = true;
        file.Descriptors.Add(new ModelDescriptor(file, isAppend: false) { Processes = { Parent } });
        _sync.Add(FileHint.Linked, LinkedFiles.NumberOf(file.Number), TreePath.Of(file.Path));
        return file;
    }
}
