using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Renames whose hints lack a target, and renames without hints.
public sealed partial class DirectorySyncTests
{
    [Fact]
    public async Task A_late_hint_without_a_target_does_not_explain_a_later_deletion()
    {
        (ModelInode a, _) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        _files.Rename(a, _files.Root, "cache");
        Write(_files.Root, [3], "a");
        SendHint(FileHint.Removing, "r/a");
        SendHint(FileHint.MovingOut, "r/a");
        await CommitAsync();

        _files.Delete(_files.Find("r/a")!);
        await CommitAsync();

        Assert.Equal(["r/a", "r/b"], await RestoreTrashAsync());
    }

    [Theory]
    [InlineData("r/a", false)]
    [InlineData("r/a", true)]
    [InlineData("r/b", false)]
    [InlineData("r/b", true)]
    public async Task An_exchanged_file_returns_after_an_outside_deletion(string deleted, bool overflows)
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        if (overflows)
        {
            _files.Report(FileEventKind.Overflow, "");
        }

        SendHint(FileHint.Removing, "r/a", "r/b");
        SendHint(FileHint.Exchanging, "r/b");
        _files.Exchange(a, b)();
        _files.Delete(_files.Find(deleted)!);
        await CommitAsync();

        Assert.Equal([1, 2], await RestoreContentsAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_directory_whose_move_out_of_the_roots_failed_returns_after_a_wipe(bool isPublished)
    {
        ModelInode file = Write(AddDirectory("d"), [1]);
        await CommitAsync();
        FailToMoveOut("r/d");
        await (isPublished ? CommitAsync() : Task.CompletedTask);

        Array.ForEach([file, file.Parent!], _files.Delete);
        await CommitAsync();

        Assert.Equal(["r/d", "r/d/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_failed_move_out_of_the_roots_does_not_retract_an_earlier_rename()
    {
        ModelInode directory = AddDirectory("d");
        Write(directory, [1]);
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        RenameAsApplication(directory, "e");
        AddDirectory("d");
        FailToMoveOut("r/d");
        Array.ForEach([.. directory.Walk().Reverse()], _files.Delete);
        await CommitAsync();

        Assert.Equal(["r/d", "r/e", "r/e/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_late_hint_keeps_its_event_if_the_watch_has_returned_since_a_call_without_one()
    {
        ModelInode directory = AddDirectory("d");
        (ModelInode file, ModelInode first) = (Write(directory, [1]), Write(_files.Root, [2], "first"));
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");
        Assert.True(_sync.IsScanPending());

        _files.Delete(first);
        _supervisor.Settling = () =>
        {
            _supervisor.Settling = null;
            _files.Rename(directory, _files.Root, "e");
            SendHint(FileHint.Removing, "r/first", "r/d");
            SendHint(FileHint.RemovingDirectory, "r/d");
            SendHint(FileHint.RenamingTo, "r/e");
            Delete(file);
        };
        await CommitAsync();

        Assert.Equal(["r/e"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task The_published_version_returns_if_the_result_of_two_overlapping_saves_is_lost()
    {
        ModelInode old = Write(_files.Root, [1], "a");
        await CommitAsync();
        (ModelInode first, ModelInode second) = (Write(_files.Root, [2], "t1"), Write(_files.Root, [3], "t2"));

        SendHint(FileHint.Removing, first.Path, old.Path);
        SendHint(FileHint.Exchanging, old.Path);
        _files.Exchange(first, old)();
        SaveByExchange(second, first);
        Delete(old);
        _files.Delete(second);
        await CommitAsync();

        Assert.Equal("r/a=1", await UndoWipeAsync());
    }

    [Fact]
    public async Task A_failed_rename_without_events_duplicates_no_directory_before_it_is_retracted()
    {
        Write(AddDirectory("d"), [1]);
        await CommitAsync();
        _files.Report(FileEventKind.Overflow, "");

        SendHint(FileHint.Removing, "r/d");
        SendHint(FileHint.RemovingDirectory, "r/d");
        SendHint(FileHint.RenamingTo, "r/e");
        await CommitAsync();

        Assert.Equal(["r/d", "r/d/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_directory_follows_a_rename_without_events_although_a_new_one_has_its_name_and_inode_number()
    {
        ModelInode directory = AddDirectory("d");
        Write(directory, [1]);
        await CommitAsync();
        _clock.Advance(TimeSpan.FromSeconds(1));
        _files.Report(FileEventKind.Overflow, "");

        RenameAsApplication(directory, "e");
        Array.ForEach([.. directory.Walk().Reverse()], _files.Delete);
        Assert.Equal(directory.Number, AddDirectory("d").Number);
        await CommitAsync();

        Assert.Equal(["r/d", "r/e", "r/e/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_late_hint_explains_its_move_into_a_new_directory_during_a_hidden_rename()
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();

        ModelInode directory = AddDirectory("d");
        DuringHidden(HiddenCalls.Rename, () => _files.Rename(file, directory, "a"));
        SendHint(FileHint.Removing, "r/a");
        SendHint(FileHint.RenamingFileTo, "r/d/a");
        Delete(file);
        await CommitAsync();

        Assert.Equal(["r/d"], await RestoreTrashAsync());
    }

    [Fact]
    public void A_retracted_hint_does_not_offset_an_outside_deletion()
    {
        var ledger = new RemovalLedger(_clock);
        TreePath path = TreePath.Of("r/d");
        ledger.Announce(path);
        ledger.AnnounceKind(path, FileHint.RemovingDirectory);
        ledger.AnnounceKind(path, FileHint.MovingOut);

        ledger.Retract(path);
        Assert.Equal((0, false), (ledger.CallCount, ledger.HasRecent));
        ledger.OnDeleted(path, isDirectory: true, isIndependent: false, mayBeHidden: false);

        Assert.True(ledger.HasRecent);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 16)]
    public void A_pass_replays_the_changes_again_only_for_a_few_renames(bool isRenamed, int expected)
    {
        var ledger = new RemovalLedger(_clock);
        ledger.BeginPass(static _ => false, static _ => true, static _ => null);
        HashSet<NameHistory> histories = [ledger.History];

        for (int i = 0; i < 100; i++)
        {
            ledger.Announce(TreePath.Of(isRenamed ? $"r/{i}" : $"r/other/{i}"));
            ledger.AnnounceTarget(TreePath.Of($"r/new/{i}"), FileHint.RenamingTo);
            histories.Add(
                ledger.GetLatestHistory(
                    TreePath.Of($"r/{i}/file"),
                    isDirectory: false,
                    static _ => true,
                    static _ => null
                )
            );
        }

        Assert.Equal(expected, histories.Count - 1);
    }

    [Theory]
    [InlineData(false, "r/site.conf")]
    [InlineData(true, "r/site.conf r/site.conf.restored")]
    public async Task An_editors_deleted_backup_returns_only_if_the_application_renamed_it(
        bool renames,
        string expected
    )
    {
        ModelInode old = Write(_files.Root, [1], "site.conf");
        await CommitAsync();

        _files.Rename(old, _files.Root, "site.conf~");
        Write(_files.Root, [2], "site.conf");
        if (renames)
        {
            RenameAsApplication(old, "kept");
        }

        _files.Delete(old);
        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
        Assert.Equal([2], _log.Read("r/site.conf")!);
    }

    // The supervisor sends no target that is outside the roots.
    private void FailToMoveOut(string directory)
    {
        SendHint(FileHint.Removing, directory);
        SendHint(FileHint.RemovingDirectory, directory);
        SendHint(FileHint.MovingOut, directory);
        SendHint(FileHint.RenameFailed, directory);
    }

    private void SendHint(FileHint hint, params string[] paths) =>
        Array.ForEach(paths, path => _sync.Add(hint, Parent, TreePath.Of(path)));
}
