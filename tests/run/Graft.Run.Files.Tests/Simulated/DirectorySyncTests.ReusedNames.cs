using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

// Announced, hidden and outside calls that use the same names within one publication.
public sealed partial class DirectorySyncTests
{
    public static MatrixTheoryData<string, bool, bool> NameReuses =>
        new(["created", "renamed onto", "deleted", "renamed", "intermediate"], [false, true], [false, true]);

    public static TheoryData<int> CallSeeds => [.. Enumerable.Range(0, TestTier.Size(8, 2000, 30_000))];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_saved_file_keeps_its_name_although_an_earlier_temporary_file_was_deleted(bool isExchange)
    {
        ModelInode old = Write(_files.Root, [1], "a");
        await CommitAsync();

        Delete(Write(_files.Root, [2], "t"));
        ModelInode next = Write(_files.Root, [3], "t");
        (isExchange ? () => SaveByExchange(next, old) : (Action)(() => RenameAsApplication(next, "a")))();
        _files.Delete(next);
        await CommitAsync();

        Assert.Equal("r/a=1", await UndoWipeAsync());
    }

    [Fact]
    public async Task A_lost_directory_returns_without_a_name_that_the_application_has_deleted()
    {
        ModelInode directory = AddDirectory("d");
        ModelInode file = Write(directory, [1], "a");
        await CommitAsync();

        RenameAsApplication(file, "b", _files.Root);
        Delete(Write(directory, [2], "a"));
        Array.ForEach([file, directory], _files.Delete);
        await CommitAsync();

        Assert.Equal("r/d/a.restored=1", await UndoWipeAsync());
    }

    [Theory]
    [MemberData(nameof(NameReuses))]
    public async Task A_renamed_file_returns_although_its_earlier_name_was_reused(
        string reuse,
        bool isFirstHidden,
        bool isRestHidden
    )
    {
        (ModelInode file, ModelInode other) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "other"));
        await CommitAsync();

        await RenameAsync(file, _files.Root, "b", isFirstHidden);
        await RenameAsync(file, _files.Root, "c", isRestHidden);
        await (
            reuse switch
            {
                "created" => Task.FromResult(Write(_files.Root, [3], "a")),
                "renamed onto" => RenameAsync(other, _files.Root, "a", isRestHidden),
                "deleted" => DeleteAsync(Write(_files.Root, [3], "a"), isRestHidden),
                "renamed" => RenameAsync(Write(_files.Root, [3], "a"), _files.Root, "d", isRestHidden),
                _ => DeleteAsync(Write(_files.Root, [3], "b"), isRestHidden),
            }
        );
        _files.Delete(file);
        await CommitAsync();

        byte[] expected = reuse is "created" or "renamed" ? [1, 2, 3] : [1, 2];
        Assert.Equal(expected, await RestoreContentsAsync());
        Assert.Equal([1], _log.Read(reuse is "created" or "renamed onto" or "deleted" ? "r/a.restored" : "r/a")!);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_renamed_file_returns_although_a_new_one_has_its_name_and_inode_number(bool wasRead)
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();

        if (wasRead)
        {
            _files.Write(file, [1]);
            _supervisor.Settling = Rotate;
        }
        else
        {
            Rotate();
        }

        await CommitAsync();

        Assert.Equal([1, 2], await RestoreContentsAsync());

        void Rotate()
        {
            _supervisor.Settling = null;
            RenameAsApplication(file, "b");
            _files.Delete(file);
            Assert.Equal(file.Number, Write(_files.Root, [2], "a").Number);
        }
    }

    [Theory]
    [InlineData("no watch", false, "r/d r/d/b")]
    [InlineData("no watch", true, "r/a r/d")]
    [InlineData("overflow", false, "r/d r/d/b")]
    [InlineData("overflow", true, "r/a r/d")]
    public async Task A_file_whose_hidden_rename_lacks_a_target_event_returns_only_if_it_is_gone(
        string cause,
        bool isDeleted,
        string expected
    )
    {
        _files.WatchLimit = cause is "no watch" ? 1 : int.MaxValue;
        (ModelInode file, ModelInode directory) = (Write(_files.Root, [1], "a"), AddDirectory("d"));
        await CommitAsync();

        DuringHidden(HiddenCalls.Rename, () =>
        {
            _files.QueueLimit = cause is "overflow" ? 1 : int.MaxValue;
            _files.Rename(file, directory, "b");
            _files.QueueLimit = int.MaxValue;
        });
        if (isDeleted)
        {
            _files.Delete(file);
        }

        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
    }

    [Fact]
    public async Task A_wiped_directory_does_not_follow_the_file_that_has_taken_its_name()
    {
        ModelInode file = Write(AddDirectory("a"), [1]);
        await CommitAsync();
        Array.ForEach([file, file.Parent!], _files.Delete);
        ModelInode next = Write(_files.Root, [2], "a");
        await CommitAsync();

        RenameAsApplication(next, "b");
        await CommitAsync();

        Assert.Equal(["r/a", "r/a/file", "r/b"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_round_ends_although_new_files_have_swapped_the_inode_numbers_of_renamed_ones()
    {
        (ModelInode a, ModelInode b) = (Write(_files.Root, [1], "a"), Write(_files.Root, [2], "b"));
        await CommitAsync();
        int opens = 0;
        _files.Opening = _ => Assert.InRange(++opens, 1, 100);

        RenameAsApplication(a, "c");
        RenameAsApplication(b, "d");
        Array.ForEach([a, b], _files.Delete);
        ModelInode[] files = [.. "bacd".Select(name => Write(_files.Root, [3], $"{name}"))];
        await CommitAsync();

        Assert.Equal((a.Number, b.Number), (files[0].Number, files[1].Number));
        Assert.Equal([3, 3, 3, 3], await RestoreContentsAsync());
    }

    [Fact]
    public async Task A_file_that_is_renamed_into_a_directory_during_its_scan_is_not_sent_again()
    {
        ModelInode file = WriteLarge(_files.Root, "a");
        await CommitAsync();
        ModelInode directory = AddDirectory("d");
        _files.Listing = _ =>
        {
            _files.Listing = null;
            RenameAsApplication(file, "b", directory);
        };
        int entries = 0;
        _log.Applied = () => entries++;

        await CommitAsync();

        Assert.Equal(file.Data, _log.Read("r/d/b"));
        Assert.Equal(1, entries);
    }

    [Theory]
    [InlineData(72)]
    [InlineData(575)]
    [InlineData(638)]
    [InlineData(884)]
    [InlineData(1653)]
    [InlineData(1770)]
    [InlineData(1809)]
    [InlineData(2346)]
    [InlineData(2490)]
    [InlineData(3692)]
    [InlineData(4702)]
    [InlineData(5567)]
    [InlineData(8283)]
    [InlineData(9330)]
    [InlineData(10935)]
    [InlineData(11109)]
    [InlineData(11201)]
    [InlineData(12076)]
    [InlineData(13127)]
    [InlineData(13479)]
    [InlineData(14709)]
    [InlineData(14973)]
    [InlineData(18249)]
    [InlineData(19568)]
    [InlineData(20580)]
    [InlineData(21996)]
    [InlineData(23128)]
    [InlineData(26385)]
    [InlineData(31983)]
    [InlineData(32076)]
    [InlineData(34440)]
    [InlineData(39272)]
    [InlineData(40602)]
    [InlineData(47580)]
    [InlineData(60480)]
    [InlineData(64892)]
    [InlineData(71884)]
    [InlineData(76399)]
    [InlineData(113744)]
    [InlineData(119891)]
    [InlineData(126284)]
    [InlineData(133016)]
    [InlineData(136452)]
    [InlineData(143558)]
    [InlineData(168971)]
    [MemberData(nameof(CallSeeds))]
    public async Task A_restoration_undoes_exactly_the_outside_deletions_among_all_kinds_of_calls(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        (bool overflows, bool hasLateHints) = (seed % 2 == 0, seed % 3 == 0);
        Queue<(FileHint Hint, string Path, ulong Inode)> hints = [];
        bool savesByExchange = seed % 20 == 19;
        bool hasRareCalls = seed % 7 < 3 || savesByExchange;
        var model = new RestorationModel(_files);
        List<string> steps = [];
        int calls = 0;
        _files.Interleave = _ => Assert.InRange(++calls, 1, 1_000_000);
        for (byte step = 1; step < 150; step++)
        {
            ModelInode[] all = [.. _files.Root.Walk()];
            ModelInode any = Pick(all);
            ModelInode parent = Pick(Array.FindAll(all, static each => each.Kind == LocalKind.Directory));
            string name = Pick(["a", "b", "cc", "d"]);
            ModelInode? taken = parent.Children.GetValueOrDefault(name);
            bool canMove =
                any != taken
                && !any.Walk().Contains(parent)
                && (taken is null || (taken.Kind == any.Kind && taken.Children.Count == 0));
            bool isHidden = random.Next(0, 3) < seed / 6 % 5;
            string target = $"{parent.Path}/{name}";
            switch (random.Next(0, hasRareCalls ? 26 : 19))
            {
                case 0 when taken is null:
                    steps.Add($"mkdir {target}");
                    _files.Add(parent, name, LocalKind.Directory);
                    break;
                case >= 1 and < 6 when taken is null:
                    steps.Add($"create {target}={step}");
                    Write(parent, [step], name);
                    break;
                case >= 6 and < 13 when canMove:
                    await CallAsync(any, target, isHidden, () => _files.Rename(any, parent, name));
                    break;
                case 13 or 14 when any != _files.Root && any.Children.Count == 0:
                    await CallAsync(any, null, isHidden, () => _files.Delete(any));
                    break;
                case 15 or 16 when any != _files.Root:
                    steps.Add($"wipe {any.Path}");
                    model.OnOutsideDeletion(any, isDuringHiddenCall: false);
                    Array.ForEach([.. any.Walk().Reverse()], _files.Delete);
                    break;
                case 17 when overflows && step % 2 == 0:
                    steps.Add("overflow");
                    _files.Report(FileEventKind.Overflow, "");
                    break;
                case 18:
                    await PublishAsync();
                    break;
                case 19:
                    SendHints();
                    break;
                case 20 or 21 when any.Kind == LocalKind.File && savesByExchange:
                    await ExchangeAsync(any, Pick(all), isHidden);
                    await CallAsync(any, null, isHidden: false, () => _files.Delete(any));
                    break;
                case 20 or 21 when any.Kind == LocalKind.File:
                    await ExchangeAsync(any, Pick([.. any.Parent!.Children.Values]), isHidden);
                    break;
                case 22 when any.Kind == LocalKind.File:
                    steps.Add($"exclude {any.Path}");
                    model.OnCall(any, null, Remover.Application);
                    Announce((FileHint.Removing, any.Path), (FileHint.MovingOut, any.Path));
                    _files.Rename(any, _files.Root, "cache");
                    _files.Delete(any);
                    break;
                case 23 when any.Kind == LocalKind.File:
                    await WaitForHiddenCallAsync();
                    steps.Add($"wipe during hidden call {any.Path}");
                    model.OnOutsideDeletion(any, isDuringHiddenCall: true);
                    DeleteHidden(any);
                    break;
                case 24 or 25 when any.Kind == LocalKind.File && canMove && !_sync.IsScanPending():
                    SendHints();
                    steps.Add($"outside mv {any.Path} {target}");
                    model.OnCall(any, target, Remover.Outside);
                    _files.Rename(any, parent, name);
                    break;
                case 24 or 25 when any.Kind == LocalKind.File && canMove:
                    steps.Add($"failed mv {any.Path} {target}");
                    Announce((FileHint.Removing, any.Path), (FileHint.RenamingFileTo, target));
                    Announce((FileHint.RenameFailed, any.Path));
                    break;
                case >= 20 and < 23 when any.Kind == LocalKind.Directory && any != _files.Root:
                    steps.Add($"failed move out {any.Path}");
                    Announce((FileHint.Removing, any.Path), (FileHint.RemovingDirectory, any.Path));
                    Announce((FileHint.MovingOut, any.Path), (FileHint.RenameFailed, any.Path));
                    break;
            }

            model.OnStep();
        }

        await PublishAsync();

        string? violation = model.Check(ListFailoverContents(), isWipe: false);
        violation ??= model.CheckPaths(
            Trash.ListRestorable(_log.Machine.Tree).SelectMany(each => ListFiles(each.Stored, each.Path))
        );
        await _sync.Trash.IncludeAmbiguousAsync();
        violation ??= model.Check(await RestoreContentsAsync(), isWipe: true);
        Assert.True(violation is null, $"{violation} after {string.Join("; ", steps)}");

        T Pick<T>(T[] items) => items[random.Next(0, items.Length - 1)];

        async Task CallAsync(ModelInode inode, string? target, bool isHidden, Action call)
        {
            bool isDirectory = inode.Kind == LocalKind.Directory;
            await (isHidden ? WaitForHiddenCallAsync() : Task.CompletedTask);
            steps.Add($"{(isHidden ? "hidden " : "")}{(target is null ? "rm" : "mv")} {inode.Path} {target}");
            model.OnCall(inode, target, isHidden ? Remover.Hidden : Remover.Application);
            if (isHidden)
            {
                HiddenCalls removal = isDirectory ? HiddenCalls.RemoveDirectory : HiddenCalls.Unlink;
                DuringHidden(target is null ? removal : HiddenCalls.Rename, call);
                return;
            }

            Enqueue((FileHint.Removing, inode.Path));
            if (isDirectory)
            {
                Enqueue((FileHint.RemovingDirectory, inode.Path));
            }

            if (target is not null)
            {
                Enqueue((isDirectory ? FileHint.RenamingTo : FileHint.RenamingFileTo, target));
            }

            Announce();
            call();
        }

        // The supervisor holds a hidden call until the node has read the earlier hints and added its watches.
        Task WaitForHiddenCallAsync()
        {
            SendHints();
            return _sync.IsScanPending() ? PublishAsync() : Task.CompletedTask;
        }

        async Task ExchangeAsync(ModelInode one, ModelInode other, bool isHidden)
        {
            if (other == one || other.Kind != LocalKind.File)
            {
                return;
            }

            await (isHidden ? WaitForHiddenCallAsync() : Task.CompletedTask);
            steps.Add($"{(isHidden ? "hidden " : "")}exchange {one.Path} {other.Path}");
            model.OnExchange(one, other, isHidden ? Remover.Hidden : Remover.Application);
            if (isHidden)
            {
                DuringHidden(HiddenCalls.Rename, () => _files.Exchange(one, other)());
                return;
            }

            Announce((FileHint.Removing, one.Path), (FileHint.Removing, other.Path));
            Announce((FileHint.Exchanging, other.Path));
            _files.Exchange(one, other)();
        }

        void Announce(params (FileHint Hint, string Path)[] added)
        {
            Array.ForEach(added, Enqueue);
            if (!hasLateHints)
            {
                SendHints();
            }
        }

        void Enqueue((FileHint Hint, string Path) next) =>
            hints.Enqueue((next.Hint, next.Path, _files.Find(next.Path)?.Number ?? 0));

        void SendHints()
        {
            steps.AddRange(hasLateHints && hints.Count > 0 ? ["hints"] : []);
            while (hints.TryDequeue(out (FileHint Hint, string Path, ulong Inode) next))
            {
                _sync.Add(next.Hint, (int)next.Inode, TreePath.Of(next.Path));
            }
        }

        Task PublishAsync()
        {
            SendHints();
            steps.Add("publish");
            model.OnPublished(mayLackEvents: _sync.IsScanPending());
            return CommitAsync();
        }
    }

    // Leaves the trash in place, so that a wipe can follow.
    private byte[] ListFailoverContents() =>
        [
            .. Trash
                .ListRestorable(_log.Machine.Tree)
                .Select(static each => each.Stored)
                .Append(TreePath.Of("r"))
                .SelectMany(ReadAll)
                .Order(),
        ];

    // Returns the paths that the files at and below a stored entry get if the entry moves to a path.
    private IEnumerable<string> ListFiles(TreePath stored, TreePath path) =>
        _log.Read(stored.ToString()) is [_, ..]
            ? [path.ToString()]
            : _log
                .Machine.Tree.List(stored)
                .SelectMany(each => ListFiles(stored.Child(each.Name), path.Child(each.Name)));

    private IEnumerable<byte> ReadAll(TreePath path) =>
        _log
            .Machine.Tree.List(path)
            .SelectMany(each => ReadAll(path.Child(each.Name)))
            .Concat(_log.Read(path.ToString()) ?? []);
}
