using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

// Files that are open for writing.
public sealed partial class DirectorySyncTests
{
    private const int Parent = 100;
    private const int Child = 101;

    private bool IsCommitImmediate => _sync.WaitAsync(CancellationToken.None).AsTask().IsCompleted;

    [Theory]
    [InlineData(Parent)]
    [InlineData(200)]
    public async Task A_commit_waits_for_one_of_two_descriptors_that_a_child_still_holds(int otherProcess)
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        ModelDescriptor first = Open(file, Parent, 3);
        Open(file, otherProcess, 4);
        await CommitAsync();
        Overwrite(file, 1);
        bool wasImmediate = IsCommitImmediate;

        first.Processes.Add(Child);
        _files.Close(first, Parent);
        await CommitAsync();

        Assert.True(wasImmediate);
        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Fact]
    public async Task A_commit_waits_for_a_closed_file_whose_next_open_has_an_unread_hint()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        ModelDescriptor first = Open(file, Parent, 3);
        await SyncAsync(file);
        Overwrite(file, 1);
        bool wasImmediate = IsCommitImmediate;

        first.Processes.Add(Child);
        _files.Close(first, Parent);
        file.Descriptors.Add(new ModelDescriptor(file, isAppend: false) { Processes = { Parent } });
        _sync.HasUnreadHint = static path => path == TreePath.Of("r/a");
        await CommitAsync();

        Assert.True(wasImmediate);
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

    [Fact]
    public async Task A_commit_waits_for_a_descriptor_that_was_opened_before_a_move_into_a_new_directory()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        ModelDescriptor first = Open(file, Parent, 3);
        first.Processes.Add(Child);
        _files.Rename(file, AddDirectory("new"), "a");
        await CommitAsync();

        Open(file, 200, 3);
        Overwrite(file, 1);
        _files.Close(first, Parent);
        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Fact]
    public async Task An_overwrite_through_a_descriptor_without_a_hint_is_not_mistaken_for_an_append()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        var inherited = new ModelDescriptor(file, isAppend: false) { Processes = { 200 } };
        file.Descriptors.Add(inherited);
        Open(file, Parent, 3, isAppend: true);
        await SyncAsync(file);

        Overwrite(file, 1);
        _files.Write(file, [.. file.Data, 2]);
        _files.Close(inherited, 200);
        await CommitAsync();

        Assert.Equal(file.Data, _log.Read(file.Path));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_tail_of_a_log_is_compared_until_it_is_truncated(bool isTruncated)
    {
        ModelInode log = WriteLarge(_files.Root, "a");
        Open(log, Parent, 3, isAppend: true);
        await SyncAsync(log);
        long before = _files.ReadBytes;

        if (isTruncated)
        {
            _sync.Add(FileHint.Truncating, Parent, TreePath.Of(log.Path));
            Overwrite(log, 1);
        }

        _files.Write(log, [.. log.Data, 2]);
        await SyncAsync(log);

        Assert.Equal(log.Data, _log.Read(log.Path));
        Assert.Equal(isTruncated, _files.ReadBytes - before > Small);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_open_log_delays_no_commit_and_is_not_read_again_whatever_its_link_count(int links)
    {
        ModelInode log = WriteLarge(_files.Root, "a");
        log.Links = (ulong)links;
        Open(log, Parent, 3, isAppend: true);
        await SyncAsync(log);
        long before = _files.ReadBytes;

        // The event of a write can follow the round that has sent its data.
        _files.Write(log, log.Data);
        bool wasImmediate = IsCommitImmediate;
        await SyncAsync(log);

        Assert.True(wasImmediate);
        Assert.InRange(_files.ReadBytes - before, 0, Small);
    }

    [Fact]
    public async Task A_log_that_its_opener_has_left_to_a_child_stops_delaying_commits()
    {
        ModelInode log = WriteLarge(_files.Root, "a");
        ModelDescriptor descriptor = Open(log, Parent, 3, isAppend: true);
        descriptor.Processes.Add(Child);
        _files.Close(descriptor, Parent);
        _clock.Advance(TimeSpan.FromSeconds(1));
        for (int i = 0; i < 3; i++)
        {
            _files.Write(log, [.. log.Data, 1]);
            await CommitAsync();
        }

        _files.Write(log, [.. log.Data, 2]);

        Assert.True(IsCommitImmediate);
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

    private ModelDescriptor Open(ModelInode file, int process, int number, bool isAppend = false)
    {
        _sync.Add(isAppend ? FileHint.OpenedToAppend : FileHint.Opened, process, TreePath.Of(file.Path));
        file.Descriptors.Add(new ModelDescriptor(file, isAppend) { Number = number, Processes = { process } });
        return file.Descriptors[^1];
    }

    private ModelInode Link(string name)
    {
        ModelInode file = _files.Add(_files.Root, name, LocalKind.File);
        file.IsLinked = true;
        file.Descriptors.Add(new ModelDescriptor(file, isAppend: false) { Processes = { Parent } });
        _sync.Add(FileHint.Linked, LinkedFiles.NumberOf(file.Number), TreePath.Of(file.Path));
        return file;
    }

    // The change is beyond the first slice of an open file, and before the tail of a log.
    private void Overwrite(ModelInode file, byte value) =>
        _files.Write(file, [.. file.Data.AsSpan(0, Small), value, .. file.Data.AsSpan(Small + 1)]);

    private Task SyncAsync(ModelInode file)
    {
        _sync.Add(FileHint.Synced, Parent, TreePath.Of(file.Path));
        return CommitAsync();
    }
}
