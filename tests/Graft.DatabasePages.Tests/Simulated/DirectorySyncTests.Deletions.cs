using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

// Deletions by outside processes, and wipes.
public sealed partial class DirectorySyncTests
{
    [Fact]
    public async Task An_outside_deletion_is_published_at_once_and_does_not_mix_a_replaced_directory()
    {
        (ModelInode plugin, ModelInode session) = (AddDirectory("plugin"), Write(_files.Root, [1], "session"));
        ModelInode old = Write(plugin, [1], "v1");
        await CommitAsync();

        _files.Delete(session);
        ModelInode next = Write(AddDirectory("new"), [2], "v2").Parent!;
        _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/plugin"));
        _files.Rename(plugin, _files.Root, "old");
        _files.Rename(next, _files.Root, "plugin");
        Array.ForEach([old, plugin], Delete);
        await CommitAsync();

        Assert.Equal(["r", "r/plugin", "r/plugin/v2"], _log.ListTree(default).Select(static each => each.Path));
        Assert.Equal(["r/plugin", "r/plugin/v2", "r/session"], await WipeAsync());
    }

    [Fact]
    public async Task A_restoration_undoes_none_of_the_applications_changes()
    {
        ModelInode directory = AddDirectory("d");
        ModelInode own = Write(directory, [1], "own");
        ModelInode[] wiped =
        [
            Write(directory, [1], "outside"),
            directory,
            Write(_files.Root, [1], "rewritten"),
            Write(_files.Root, [1], "twice"),
        ];
        await CommitAsync();

        Delete(own);
        Array.ForEach(wiped, _files.Delete);
        await CommitAsync();
        Write(_files.Root, [2], "rewritten");
        ModelInode twice = Write(_files.Root, [2], "twice");
        await CommitAsync();
        Delete(twice);
        await CommitAsync();

        Assert.Equal(["r/d", "r/d/outside", "r/rewritten"], await WipeAsync());
        Assert.Equal([2], _log.Read("r/rewritten")!);
    }

    [Theory]
    [InlineData(1, 9, 1)]
    [InlineData(1, 10, 0)]
    [InlineData(6, 9, 6)]
    [InlineData(7, 9, 0)]
    public async Task Deletions_are_final_after_ten_quiet_seconds_or_a_minute(int count, int seconds, int restored)
    {
        ModelInode[] files = [.. Enumerable.Range(0, count).Select(n => Write(_files.Root, [1], $"{n}"))];
        await CommitAsync();

        foreach (ModelInode file in files)
        {
            _files.Delete(file);
            await CommitAsync();
            _clock.Advance(TimeSpan.FromSeconds(seconds));
            await (_sync.Poll() ? _sync.WorkAsync(CancellationToken.None) : Task.CompletedTask);
        }

        Assert.Equal(restored, (await WipeAsync()).Length);
        Assert.Equal(1 + restored, _log.Machine.Tree.EntryCount);
    }

    [Fact]
    public async Task A_file_is_restored_although_a_new_one_has_its_inode_number()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();

        _files.Delete(file);
        Assert.Equal(file.Number, Write(_files.Root, [2], "new").Number);
        await CommitAsync();

        Assert.Equal(["r/file", "r/new"], await WipeAsync());
    }

    [Fact]
    public async Task The_deletion_of_a_database_is_a_wipe_even_if_the_file_is_created_again()
    {
        ModelInode database = _files.Add(_files.Root, "app.db", LocalKind.File);
        _sync.Add(FileHint.Promoted, 0, TreePath.Of("r/app.db"));
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        _files.Delete(file);
        await CommitAsync();
        Assert.Null(await _sync.UndoWipeAsync());

        _files.Delete(database);
        Assert.Equal(database.Number, _files.Add(_files.Root, "app.db", LocalKind.File).Number);
        await _sync.UndoWipeAsync();

        Assert.Equal([1], _log.Read("r/file")!);
    }

    [Fact]
    public async Task A_full_disk_does_not_let_a_wipe_through()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        FillDisk();

        _files.Delete(file);
        await TryCommitAsync();
        await TryCommitAsync();

        Assert.Equal(["r/file"], await WipeAsync());
    }

    private async Task<string[]> WipeAsync()
    {
        _files.IsWiped = true;
        await _sync.UndoWipeAsync();
        return ListTree();
    }
}
