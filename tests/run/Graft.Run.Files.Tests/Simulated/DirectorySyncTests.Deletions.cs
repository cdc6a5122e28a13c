using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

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
        RenameAsApplication(plugin, "old");
        _files.Rename(next, _files.Root, "plugin");
        Array.ForEach([old, plugin], Delete);
        await CommitAsync();

        Assert.Equal(["r", "r/plugin", "r/plugin/v2"], _log.ListTree(default).Select(static each => each.Path));
        Assert.Equal(["r/plugin", "r/plugin/v2", "r/session"], await RestoreTrashAsync());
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

        Assert.Equal(["r/d", "r/d/outside", "r/rewritten"], await RestoreTrashAsync());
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

        Assert.Equal(restored, (await RestoreTrashAsync()).Length);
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

        Assert.Equal(["r/file", "r/new"], await RestoreTrashAsync());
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
        Assert.False(_sync.HasLostFiles());

        _files.Delete(database);
        Assert.Equal(database.Number, _files.Add(_files.Root, "app.db", LocalKind.File).Number);
        Assert.True(_sync.HasLostFiles());
        await RestoreTrashAsync();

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

        Assert.Equal(["r/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_final_deletion_on_a_full_disk_does_not_end_the_protection_of_later_ones()
    {
        (ModelInode first, ModelInode second) = (Write(_files.Root, [1], "a"), Write(_files.Root, [1], "b"));
        await CommitAsync();
        FillDisk();
        Write(_files.Root, [2]);
        _files.Delete(first);
        await PassTimeAsync(61);

        _files.Delete(second);
        await PassTimeAsync(3);

        Assert.Equal(["r/b"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_full_disk_accepts_a_restoration_of_several_log_entries()
    {
        ModelInode[] files = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [1], $"{n}".PadLeft(250)))];
        await CommitAsync();
        Array.ForEach(files, _files.Delete);
        await CommitAsync();

        FillDisk();

        Assert.Equal(files.Length, (await RestoreTrashAsync()).Length);
    }

    [Fact]
    public async Task Outside_deletions_before_and_after_a_rename_are_restored_in_the_renamed_directory()
    {
        ModelInode directory = AddDirectory("a");
        ModelInode[] files = [.. Enumerable.Range(0, 10).Select(n => Write(directory, [1], $"{n}"))];
        await CommitAsync();
        _files.Delete(files[0]);
        await CommitAsync();

        _files.Delete(files[1]);
        Delete(files[8]);
        RenameAsApplication(directory, "b");
        _files.Delete(files[2]);
        Delete(files[9]);
        await CommitAsync();

        Assert.Equal(Enumerable.Range(0, 8).Select(static n => $"r/b/{n}").Prepend("r/b"), await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_hint_without_an_event_is_forgotten_at_the_next_removal()
    {
        ModelInode state = Write(_files.Root, [1], "state");
        await CommitAsync();
        _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/state"));
        RenameAsApplication(state, "state.bak");
        state = Write(_files.Root, [2], "state");
        await CommitAsync();

        _files.Delete(state);
        await CommitAsync();

        Assert.Equal(["r/state", "r/state.bak"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_name_that_the_application_removes_after_an_outside_deletion_does_not_return()
    {
        ModelInode directory = AddDirectory("d");
        ModelInode[] files = [Write(directory, [1]), Write(_files.Root, [1], "lock"), Write(_files.Root, [1], "x")];
        await CommitAsync();
        Array.ForEach(files, _files.Delete);
        await CommitAsync();

        Delete(directory);
        Delete(Write(_files.Root, [2], "lock"));
        RenameAsApplication(Write(_files.Root, [2], "x"), "y");
        await CommitAsync();

        Assert.Equal(["r/y"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task The_trash_of_a_refused_publication_expires()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        _files.Delete(file);
        _log.Applied = static () => throw new RejectedException(RejectReason.DiskFull, "The disk is full.");
        Assert.NotNull(await TryCommitAsync());
        _log.Applied = null;
        await CommitAsync();
        Assert.True(_sync.Trash.Exists);

        await PassTimeAsync(10);

        Assert.False(_sync.Trash.Exists);
    }

    [Fact]
    public async Task A_tree_without_room_for_the_trash_gets_the_deletions_when_they_are_final()
    {
        ModelInode[] files = [.. Enumerable.Range(1, EntriesMax - 1).Select(n => Write(_files.Root, [], $"{n}"))];
        await CommitAsync();
        _files.Delete(files[0]);
        Array.ForEach(files[1..5], Delete);
        Assert.NotNull(await TryCommitAsync());
        Assert.Equal(files.Length, ListTree().Length);

        await PassTimeAsync(10);

        Assert.Equal(files.Length - 5, (await RestoreTrashAsync()).Length);
    }

    [Fact]
    public async Task A_clean_stop_leaves_no_final_deletion_to_restore()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        _files.Delete(file);
        _sync.Poll();
        _clock.Advance(Trash.QuietPeriod);
        _sync.Poll();

        await _sync.EndAsync(mayFlush: true, CancellationToken.None);

        Assert.Empty(await RestoreTrashAsync());
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_path_too_long_for_the_trash_waits_until_its_deletion_is_final(bool isRenamed, bool waits)
    {
        ModelInode top = AddDirectory("a");
        ModelInode deepest = Enumerable
            .Range(0, 16)
            .Aggregate(top, (parent, _) => _files.Add(parent, new string('d', 250), LocalKind.Directory));
        ModelInode file = Write(deepest, [1], new string('f', (isRenamed ? 4081 : 4082) - deepest.Path.Length));
        string path = file.Path;
        await CommitAsync();
        _files.Delete(file);
        if (isRenamed)
        {
            await CommitAsync();
            RenameAsApplication(top, "ab");
        }

        Assert.Contains("too long. Wait until", await TryCommitAsync(), StringComparison.Ordinal);
        if (waits)
        {
            await PassTimeAsync(10);
            await CommitAsync();
        }

        Assert.Equal(waits ? [] : [path], (await RestoreTrashAsync()).Where(static each => each.EndsWith('f')));
    }

    [Theory]
    [InlineData("", "r/b r/b/1 r/b/2")]
    [InlineData("database", "r/b r/b/1 r/b/2 r/b/db")]
    [InlineData("new parent", "r/c r/c/b r/c/b/1 r/c/b/2")]
    [InlineData("name reused", "r/a r/b r/b/1 r/b/2")]
    [InlineData("wiped", "r/b r/b/1 r/b/2")]
    [InlineData("replaced", "r/b")]
    public async Task The_trash_follows_the_rename_of_an_emptied_directory(string variant, string expected)
    {
        ModelInode directory = AddDirectory("a");
        ModelInode[] files = [.. Enumerable.Range(0, 4).Select(n => Write(directory, [1], $"{n}"))];
        if (variant is "database")
        {
            _files.Add(directory, "db", LocalKind.File);
            _sync.Add(FileHint.PromotedEmpty, 0, TreePath.Of("r/a/db"));
        }

        await CommitAsync();
        _files.Delete(files[1]);
        await CommitAsync();

        _files.Delete(files[2]);
        Delete(files[0]);
        _sync.Add(FileHint.Released, 0, TreePath.Of("r/a/db"));
        RenameAsApplication(directory, "b");
        Delete(files[3]);
        switch (variant)
        {
            case "new parent":
                RenameAsApplication(directory, "b", AddDirectory("c"));
                break;
            case "name reused":
                AddDirectory("a");
                break;
            case "wiped":
                _files.Delete(directory);
                break;
            case "replaced":
                Delete(directory);
                Assert.Equal(directory.Number, AddDirectory("b").Number);
                break;
        }

        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
    }

    [Theory]
    [InlineData("a", "b")]
    [InlineData("aa", "b")]
    [InlineData("a", "bb")]
    public async Task A_directory_that_moved_into_a_wiped_one_is_restored_there(string outerName, string innerName)
    {
        (ModelInode outer, ModelInode inner) = (AddDirectory(outerName), AddDirectory(innerName));
        (ModelInode first, ModelInode second) = (Write(outer, [1], "1"), Write(inner, [2], "2"));
        await CommitAsync();

        _files.Delete(first);
        RenameAsApplication(inner, "c", outer);
        Array.ForEach([second, inner, outer], _files.Delete);
        await CommitAsync();

        Assert.Empty(ListTree());
        string top = $"r/{outerName}";
        Assert.Equal([top, $"{top}/1", $"{top}/c", $"{top}/c/2"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_wiped_directory_is_restored_next_to_the_deleted_file_whose_name_it_took()
    {
        (ModelInode old, ModelInode directory) = (Write(_files.Root, [1], "a"), AddDirectory("b"));
        ModelInode file = Write(directory, [2]);
        await CommitAsync();

        _files.Delete(old);
        RenameAsApplication(directory, "a");
        Array.ForEach([file, directory], _files.Delete);
        await CommitAsync();

        Assert.Equal(["r/a", "r/a/file", "r/a.restored"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_failed_rename_does_not_bring_back_what_the_application_deletes()
    {
        ModelInode directory = AddDirectory("a");
        (ModelInode own, ModelInode outside) = (Write(directory, [1], "own"), Write(directory, [1], "outside"));
        await CommitAsync();

        _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/a"));
        _sync.Add(FileHint.RemovingDirectory, Parent, TreePath.Of("r/a"));
        _sync.Add(FileHint.RenamingTo, Parent, TreePath.Of("r/denied"));
        _sync.Add(FileHint.RenameFailed, 0, TreePath.Of("r/a"));
        RenameAsApplication(directory, "b");
        Delete(own);
        _files.Delete(outside);
        await CommitAsync();

        Assert.Equal(["r/b", "r/b/outside"], await RestoreTrashAsync());
    }

    [Fact]
    public void A_full_ledger_records_renames_and_forgets_only_files_that_were_never_published()
    {
        var ledger = new RemovalLedger(_clock, pathsMax: 2);
        TreePath[] stored = [TreePath.Of("r/a/own"), TreePath.Of("r/a/wiped"), TreePath.Of("r/file")];
        Remove("r/1", "r/2", "r/file", "r/a");
        ledger.AnnounceTarget(TreePath.Of("r/b"), FileHint.RenamingTo);
        ledger.OnMovedFrom(TreePath.Of("r/a"), isDirectory: true, mayBeHidden: false, mayLackTarget: false);
        Remove("r/b/own", "r/3", "r/4");

        ledger.BeginPass(static _ => false, path => stored.Contains(path), static _ => null);

        NameHistory history = ledger.History;
        Assert.Equal(TreePath.Of("r/b"), history.Locate(TreePath.Of("r/a")));
        Assert.Equal(
            [Remover.Application, null, Remover.Application],
            stored.Select(path => history.Find(path, isDirectory: false).Remover)
        );
        Assert.DoesNotContain((TreePath.Of("r/1"), false), history.Origins);

        void Remove(params string[] paths) => Array.ForEach(paths, path => ledger.Announce(TreePath.Of(path)));
    }

    [Fact]
    public void The_run_fails_when_too_many_directory_hints_are_unpublished()
    {
        Announce(HintsMax);
        _sync.Poll();

        Announce(1);

        Assert.Contains(
            "deletions and renames",
            Assert.Throws<IOException>(() => _sync.Poll()).Message,
            StringComparison.Ordinal
        );

        void Announce(int count)
        {
            for (int i = 0; i < count; i++)
            {
                _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/lock"));
                _sync.Add(FileHint.RemovingDirectory, Parent, TreePath.Of("r/lock"));
            }
        }
    }

    private void RenameAsApplication(ModelInode inode, string name, ModelInode? parent = null)
    {
        parent ??= _files.Root;
        _sync.Add(FileHint.Removing, Parent, TreePath.Of(inode.Path));
        if (inode.Kind == LocalKind.Directory)
        {
            _sync.Add(FileHint.RemovingDirectory, Parent, TreePath.Of(inode.Path));
            _sync.Add(FileHint.RenamingTo, Parent, TreePath.Of($"{parent.Path}/{name}"));
        }
        else
        {
            _sync.Add(FileHint.RenamingFileTo, Parent, TreePath.Of($"{parent.Path}/{name}"));
        }

        _files.Rename(inode, parent, name);
    }

    private Task PassTimeAsync(int seconds)
    {
        _sync.Poll();
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        _sync.Poll();
        return _sync.WorkAsync(CancellationToken.None);
    }

    // Restores the trash as another machine would, which knows only the tree.
    private async Task<string[]> RestoreTrashAsync()
    {
        await Trash.RestoreAsync(_log.Machine.Tree, await _log.BeginRunAsync(), _clock);
        return ListTree();
    }
}
