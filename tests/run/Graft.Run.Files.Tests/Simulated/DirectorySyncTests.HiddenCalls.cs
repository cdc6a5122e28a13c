using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Deletions and renames by processes of the application that the supervisor can't inspect.
public sealed partial class DirectorySyncTests
{
    [Fact]
    public async Task A_failover_undoes_only_the_deletions_that_coincide_with_no_hidden_call_of_their_kind()
    {
        string[] names = ["before", "own", "other kind", "moved out", "after"];
        ModelInode[] files = [.. names.Select(name => Write(_files.Root, [1], name))];
        (ModelInode directory, ModelInode excluded) = (AddDirectory("d"), AddDirectory("cache"));
        await CommitAsync();

        _files.Delete(files[0]);
        DeleteHidden(files[1]);
        DuringHidden(HiddenCalls.RemoveDirectory, () => Array.ForEach([files[2], directory], _files.Delete));
        DuringHidden(HiddenCalls.Rename, () => _files.Rename(files[3], excluded, "file"));
        _files.Delete(files[4]);
        await CommitAsync();

        Assert.Equal(["r/after", "r/before", "r/other kind"], await RestoreTrashAsync());
    }

    [Theory]
    [InlineData("overflow")]
    [InlineData("hidden rename")]
    [InlineData("announced rename")]
    [InlineData("outside rename")]
    public async Task After_events_were_lost_a_failover_undoes_the_outside_deletion_but_not_the_hidden_one(string cause)
    {
        ModelInode directory = AddDirectory("a");
        ModelInode[] files = [.. Enumerable.Range(0, 3).Select(n => Write(directory, [1], $"{n}"))];
        await CommitAsync();

        switch (cause)
        {
            case "overflow":
                _files.Report(FileEventKind.Overflow, "");
                break;
            case "hidden rename":
                DuringHidden(HiddenCalls.Rename, () => _files.Rename(directory, _files.Root, "b"));
                break;
            case "announced rename":
                RenameAsApplication(directory, "b");
                break;
            default:
                _files.Rename(directory, _files.Root, "b");
                break;
        }

        _files.Delete(files[1]);
        await WaitForScanAsync();
        DeleteHidden(files[0]);
        await CommitAsync();

        Assert.Equal([directory.Path, $"{directory.Path}/1", files[2].Path], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_hidden_call_waits_for_a_round_only_after_a_change_that_requires_a_scan()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();

        DeleteHidden(file);
        Write(_files.Root, [2]);
        Assert.False(_sync.IsScanPending());
        AddDirectory("d");
        Assert.True(_sync.IsScanPending());
        await CommitAsync();

        Assert.False(_sync.IsScanPending());
    }

    // The node observes the same if the call has failed and an outside process has deleted the file.
    [Theory]
    [InlineData("no watch")]
    [InlineData("overflow")]
    public async Task A_hidden_call_explains_no_deletion_without_an_event(string cause)
    {
        _files.WatchLimit = cause is "no watch" ? 1 : int.MaxValue;
        ModelInode file = Write(AddDirectory("d"), [1]);
        await CommitAsync();

        DuringHidden(HiddenCalls.Unlink | HiddenCalls.Rename, () =>
        {
            if (cause is "overflow")
            {
                _files.Report(FileEventKind.Overflow, "");
            }

            _files.Delete(file);
        });
        await CommitAsync();

        Assert.Equal(["r/d", "r/d/file"], await RestoreTrashAsync());
    }

    [Theory]
    [InlineData("rmdir", false)]
    [InlineData("rmdir", true)]
    [InlineData("move out", false)]
    [InlineData("move out", true)]
    public async Task The_hidden_removal_of_a_directory_explains_no_earlier_deletion_inside_it(
        string call,
        bool isPublished
    )
    {
        (ModelInode directory, ModelInode excluded) = (AddDirectory("d"), AddDirectory("cache"));
        (ModelInode outside, ModelInode own) = (Write(directory, [1], "outside"), Write(directory, [1], "own"));
        await CommitAsync();

        _files.Delete(outside);
        await (isPublished ? CommitAsync() : Task.CompletedTask);
        if (call is "rmdir")
        {
            Array.ForEach([own, directory], DeleteHidden);
        }
        else
        {
            DuringHidden(HiddenCalls.Rename, () => _files.Rename(directory, excluded, "d"));
        }

        await CommitAsync();

        Assert.Equal(["r/d", "r/d/outside"], await RestoreTrashAsync());
    }

    [Theory]
    [InlineData("no watch")]
    [InlineData("overflow")]
    public async Task A_hidden_move_to_an_unknown_place_explains_no_later_deletion_there(string cause)
    {
        ModelInode directory = AddDirectory("d");
        ModelInode file = Write(directory, [1]);
        await CommitAsync();
        _files.WatchLimit = cause is "no watch" ? 2 : int.MaxValue;
        ModelInode target = AddDirectory(cause is "no watch" ? "target" : "cache");
        await CommitAsync();

        DuringHidden(HiddenCalls.Rename, () =>
        {
            _files.Rename(directory, target, "d");
            if (cause is "overflow")
            {
                _files.Report(FileEventKind.Overflow, "");
            }
        });
        _files.Delete(file);
        await CommitAsync();

        Assert.Contains("r/d/file", await RestoreTrashAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hidden_removal_explains_no_deletion_of_a_file_that_takes_its_path(bool isRenamed)
    {
        (ModelInode source, ModelInode target) = (AddDirectory("a"), AddDirectory("b"));
        (ModelInode outside, ModelInode own) = (Write(source, [1]), Write(target, [2]));
        await CommitAsync();

        if (isRenamed)
        {
            DuringHidden(HiddenCalls.Rename, () => _files.Rename(own, _files.Root, "moved"));
        }
        else
        {
            DeleteHidden(own);
        }

        DuringHidden(HiddenCalls.Rename, () => _files.Rename(source, _files.Root, "b"));
        _files.Delete(outside);
        await CommitAsync();
        await RestoreTrashAsync();

        Assert.Equal([1], _log.Read("r/b/file") ?? []);
    }

    [Fact]
    public async Task A_hidden_call_after_a_failed_round_explains_no_deletion_at_a_reused_path()
    {
        ModelInode directory = AddDirectory("a");
        ModelInode file = Write(directory, [1]);
        await CommitAsync();
        RenameAsApplication(directory, "b");
        _files.Delete(file);
        ModelInode next = Write(AddDirectory("a"), [2]);
        _files.Opening = static _ => throw new IOException("The file is unreadable.");
        Assert.NotNull(await TryCommitAsync());
        _files.Opening = null;

        DeleteHidden(next);
        await CommitAsync();

        Assert.Equal(["r/a", "r/b", "r/b/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_hidden_deletion_survives_the_announced_rename_of_a_directory_that_took_the_name()
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();

        DeleteHidden(file);
        RenameAsApplication(AddDirectory("a"), "b");
        await CommitAsync();

        Assert.Equal(["r/b"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task An_empty_directory_that_a_hidden_process_removes_after_an_outside_one_does_not_return()
    {
        ModelInode stale = AddDirectory("lock");
        await CommitAsync();
        _files.Delete(stale);
        ModelInode own = AddDirectory("other");
        await CommitAsync();

        DuringHidden(HiddenCalls.Rename, () => _files.Rename(own, _files.Root, "lock"));
        await WaitForScanAsync();
        DeleteHidden(own);
        await CommitAsync();

        Assert.Empty(await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_hidden_deletion_delays_a_stop_only_briefly_and_its_entry_expires()
    {
        ModelInode[] files = [Write(_files.Root, [1], "a"), Write(_files.Root, [1], "b")];
        await CommitAsync();

        DeleteHidden(files[0]);
        await CommitAsync();
        Assert.True(_sync.MayBecomeWiped());
        await PassTimeAsync(1);
        Assert.False(_sync.MayBecomeWiped());
        await PassTimeAsync(14);
        DeleteHidden(files[1]);
        await CommitAsync();
        long entries = _log.Machine.Tree.EntryCount;
        await PassTimeAsync(6);
        Assert.Equal(entries - 2, _log.Machine.Tree.EntryCount);
        await PassTimeAsync(10);

        Assert.False(_sync.Trash.Exists);
    }

    [Fact]
    public async Task The_end_of_an_earlier_outside_deletion_leaves_a_hidden_one_restorable()
    {
        (ModelInode outside, ModelInode hidden) = (Write(_files.Root, [1], "a"), Write(_files.Root, [1], "b"));
        await CommitAsync();
        _files.Delete(outside);
        await CommitAsync();
        await PassTimeAsync(9);
        DeleteHidden(hidden);
        await CommitAsync();

        await PassTimeAsync(1);
        await CommitAsync();
        await _sync.Trash.IncludeAmbiguousAsync();

        Assert.Equal(["r/b"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task Replacing_only_a_database_undoes_no_hidden_deletion()
    {
        ModelInode database = _files.Add(_files.Root, "app.db", LocalKind.File);
        _sync.Add(FileHint.Promoted, 0, TreePath.Of("r/app.db"));
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        DeleteHidden(file);
        await CommitAsync();

        _files.Delete(database);

        Assert.Equal((true, false), (_sync.IsWiped(), _sync.HasLostFiles()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_published_or_unsuitable_hidden_call_explains_no_deletion_without_an_event(bool isPublished)
    {
        _files.WatchLimit = 1;
        ModelInode file = Write(AddDirectory("d"), [1]);
        await CommitAsync();
        DuringHidden(isPublished ? HiddenCalls.Unlink : HiddenCalls.RemoveDirectory, static () => { });
        await (isPublished ? CommitAsync() : Task.CompletedTask);

        _files.Delete(file);
        await CommitAsync();

        Assert.Equal(["r/d", "r/d/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_hidden_deletion_frees_space_on_a_full_disk()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        FillDisk();

        DeleteHidden(file);
        await TryCommitAsync();
        await TryCommitAsync();

        Assert.Equal(1, _log.Machine.Tree.EntryCount);
    }

    [Fact]
    public async Task A_wipe_restores_only_the_latest_version_of_a_file()
    {
        for (byte version = 1; version <= 3; version++)
        {
            ModelInode file = Write(_files.Root, [version]);
            await CommitAsync();
            DeleteHidden(file);
            await CommitAsync();
        }

        await _sync.Trash.IncludeAmbiguousAsync();

        Assert.Equal(["r/file"], await RestoreTrashAsync());
        Assert.Equal([3], _log.Read("r/file")!);
    }

    [Theory]
    [MemberData(nameof(WipeSeeds))]
    public async Task A_wipe_is_undone_completely_whichever_deletions_coincide_with_hidden_calls(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        List<ModelInode> directories = [_files.Root];
        for (byte n = 1; n < 40; n++)
        {
            ModelInode parent = directories[random.Next(0, directories.Count - 1)];
            directories.AddRange(n % 4 == 0 ? [_files.Add(parent, $"d{n}", LocalKind.Directory)] : []);
            Write(parent, [n], $"{n}");
        }

        await CommitAsync();
        string[] before = Describe();
        foreach (ModelInode inode in _files.Root.Walk().Skip(1).Reverse().ToArray())
        {
            DuringHidden((HiddenCalls)random.Next(0, 7), () => _files.Delete(inode));
            await (random.Next(0, 4) == 0 ? CommitAsync() : Task.CompletedTask);
        }

        await CommitAsync();
        Assert.Empty(ListTree());
        await _sync.Trash.IncludeAmbiguousAsync();
        await RestoreTrashAsync();

        Assert.Equal(before, Describe());

        string[] Describe() =>
            [
                .. ListTree()
                    .Select(path =>
                    {
                        _log.Machine.Tree.TryFind(TreePath.Of(path), out TreeEntry entry);
                        return $"{path} {entry.Attributes.Mode} {string.Concat(_log.Read(path) ?? [])}";
                    }),
            ];
    }

    [Theory]
    [InlineData(384)]
    [InlineData(828)]
    [InlineData(1161)]
    [InlineData(2190)]
    [InlineData(2376)]
    [MemberData(nameof(WipeSeeds))]
    public async Task A_failover_undoes_no_deletion_or_rename_of_a_hidden_process(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        for (byte step = 1; step < 150; step++)
        {
            ModelInode[] all = [.. _files.Root.Walk()];
            ModelInode any = Pick(all);
            ModelInode parent = Pick(Array.FindAll(all, static each => each.Kind == LocalKind.Directory));
            string name = Pick(["a", "b", "cc"]);
            ModelInode? taken = parent.Children.GetValueOrDefault(name);
            bool canMove =
                any != taken
                && !any.Walk().Contains(parent)
                && (taken is null || (taken.Kind == any.Kind && taken.Children.Count == 0));
            switch (random.Next(0, 13))
            {
                case < 2 when taken is null:
                    _files.Add(parent, name, LocalKind.Directory);
                    break;
                case 2 or 3 or 4:
                    Write(parent, [step], taken is null ? name : $"{step}");
                    break;
                case 5 or 6 or 7 when canMove:
                    await WaitForScanAsync();
                    DuringHidden(HiddenCalls.Rename, () => _files.Rename(any, parent, name));
                    break;
                case 8 when canMove && seed % 3 == 0:
                    RenameAsApplication(any, name, parent);
                    break;
                case 9 or 10 when any != _files.Root:
                    await WaitForScanAsync();
                    Array.ForEach([.. any.Walk().Reverse()], DeleteHidden);
                    break;
                case 11 when seed % 2 == 0:
                    _files.Report(FileEventKind.Overflow, "");
                    break;
                case 12 or 13:
                    await CommitAsync();
                    break;
            }
        }

        await CommitAsync();
        string[] expected = ListTree();

        Assert.Equal(expected, await RestoreTrashAsync());

        T Pick<T>(T[] items) => items[random.Next(0, items.Length - 1)];
    }

    [Theory]
    [MemberData(nameof(WipeSeeds))]
    public async Task A_failover_undoes_exactly_the_outside_deletions_among_hidden_calls(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        List<string> expected = [];
        for (int n = 0; n < 40; n++)
        {
            ModelInode parent = Pick(LocalKind.Directory)!;
            _files.Add(parent, n % 3 == 0 ? $"d{n}" : $"f{n}", n % 3 == 0 ? LocalKind.Directory : LocalKind.File);
            expected.AddRange(n % 3 == 0 ? [] : [$"f{n}"]);
        }

        await CommitAsync();
        for (int step = 0; step < 60; step++)
        {
            (ModelInode directory, ModelInode parent) = (Pick(LocalKind.Directory)!, Pick(LocalKind.Directory)!);
            string name = $"d{random.Next(0, 2)}";
            bool canMove =
                !directory.Walk().Contains(parent)
                && parent.Children.GetValueOrDefault(name) is var taken
                && taken != directory
                && taken is not { Children.Count: > 0 };
            switch (random.Next(0, 11))
            {
                case 0 or 1 when Pick(LocalKind.File) is { } file:
                    _files.Delete(file);
                    break;
                case 2 or 3 when Pick(LocalKind.File) is { } file:
                    await WaitForScanAsync();
                    expected.Remove(file.Name);
                    DeleteHidden(file);
                    break;
                case 4 or 5 when directory != _files.Root && directory.Children.Count == 0:
                    await WaitForScanAsync();
                    DeleteHidden(directory);
                    break;
                case 6 or 7 when canMove:
                    await WaitForScanAsync();
                    DuringHidden(HiddenCalls.Rename, () => _files.Rename(directory, parent, name));
                    break;
                case 8:
                    _files.Add(parent, $"new{step}", LocalKind.Directory);
                    break;
                case 9 when seed % 2 == 0:
                    _files.Report(FileEventKind.Overflow, "");
                    break;
                case 10:
                    await CommitAsync();
                    break;
            }
        }

        await CommitAsync();
        IEnumerable<string> names = (await RestoreTrashAsync()).Select(static path => path.Split('/')[^1]);

        Assert.Equal(expected.Order(), names.Where(static name => name[0] == 'f').Order());

        ModelInode? Pick(LocalKind kind) =>
            _files.Root.Walk().Where(each => each.Kind == kind).ToArray() is [_, ..] all
                ? all[random.Next(0, all.Length - 1)]
                : null;
    }

    // The supervisor does this before each hidden call.
    private Task WaitForScanAsync() => _sync.IsScanPending() ? CommitAsync() : Task.CompletedTask;

    private void DeleteHidden(ModelInode inode) =>
        DuringHidden(inode.Kind == LocalKind.Directory ? HiddenCalls.RemoveDirectory : HiddenCalls.Unlink, () =>
            _files.Delete(inode)
        );

    private void DuringHidden(HiddenCalls calls, Action change)
    {
        _sync.Add(FileHint.RemovingHidden, (int)calls, default);
        change();
        _files.EndCall();
        _sync.Add(FileHint.RemovingHidden, (int)HiddenCalls.None, default);
    }
}
