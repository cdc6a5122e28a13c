using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Files that are deleted before their renames are published.
public sealed partial class DirectorySyncTests
{
    private static readonly string[] RenameVariants =
    [
        "twice",
        "overflow",
        "new directory",
        "source renamed",
        "source removed",
        "target renamed",
        "name shared",
        "replaced",
        "inode reused",
    ];

    public static MatrixTheoryData<string, bool, string> RenamesAndDeletions =>
        new(RenameVariants, [false, true], ["outside", "application", "nobody"]);

    [Theory]
    [MemberData(nameof(RenamesAndDeletions))]
    public async Task A_renamed_file_returns_only_if_an_outside_process_deleted_it(
        string variant,
        bool isHidden,
        string remover
    )
    {
        (ModelInode source, ModelInode target) = (AddDirectory("s"), AddDirectory("t"));
        (ModelInode file, ModelInode other) = (Write(source, [1], "a"), Write(_files.Root, [2], "other"));
        await CommitAsync();

        await RenameAsync(file, variant is "new directory" ? AddDirectory("new") : target, "b", isHidden);
        switch (variant)
        {
            case "twice" or "inode reused":
                await RenameAsync(file, target, "c", isHidden);
                break;
            case "overflow":
                _files.Report(FileEventKind.Overflow, "");
                break;
            case "source renamed" or "target renamed":
                await RenameAsync(variant is "source renamed" ? source : target, _files.Root, "renamed", isHidden);
                break;
            case "source removed":
                await DeleteAsync(source, isHidden);
                break;
            case "name shared":
                await RenameAsync(file, target, "c", isHidden);
                await RenameAsync(other, target, "b", isHidden);
                await RenameAsync(other, target, "d", isHidden);
                break;
            case "replaced" when remover is not "nobody":
                file = Write(target, [3], "temporary");
                await RenameAsync(file, target, "b", isHidden);
                break;
        }

        if (remover is "outside")
        {
            _files.Delete(file);
        }
        else if (remover is "application")
        {
            await DeleteAsync(file, isHidden);
        }

        _ = variant is "inode reused" ? Write(target, [4], "new") : null;
        await CommitAsync();

        byte[] expected = remover is "application" ? [2] : [1, 2];
        Assert.Equal(expected, (await RestoreContentsAsync()).Where(static each => each != 4));
    }

    [Theory]
    [InlineData("deleted", false, "")]
    [InlineData("deleted", true, "")]
    [InlineData("renamed", false, "r/c")]
    [InlineData("renamed", true, "r/c")]
    [InlineData("wiped", false, "r/a")]
    [InlineData("wiped", true, "r/a")]
    public async Task The_failed_rename_of_a_file_changes_no_restoration(string then, bool overflows, string expected)
    {
        ModelInode file = Write(_files.Root, [1], "a");
        await CommitAsync();
        if (overflows)
        {
            _files.Report(FileEventKind.Overflow, "");
        }

        FailToRename("r/a", "r/denied");
        Action<ModelInode> change = then switch
        {
            "deleted" => Delete,
            "renamed" => inode => RenameAsApplication(inode, "c"),
            _ => _files.Delete,
        };
        change(file);
        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
    }

    [Fact]
    public async Task The_hidden_deletion_of_a_renamed_file_survives_the_reuse_of_its_new_name()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();

        RenameAsApplication(file, "b");
        DeleteHidden(file);
        RenameAsApplication(AddDirectory("b"), "c");
        await CommitAsync();

        Assert.Equal(["r/c"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_late_hint_keeps_the_deletion_of_a_renamed_file()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();
        RenameAsApplication(file, "b");
        _files.Delete(file);
        _supervisor.Settling = () =>
        {
            _supervisor.Settling = null;
            _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/b"));
        };

        await CommitAsync();

        Assert.Empty(await RestoreTrashAsync());
    }

    [Fact]
    public void A_full_ledger_keeps_the_calls_on_renamed_files_that_were_published()
    {
        var ledger = new RemovalLedger(_clock, pathsMax: 2);
        foreach (string call in (string[])["kept b", "b c", "gone d", "d", "new e", "new e", "1", "2"])
        {
            TreePath[] paths = [.. call.Split(' ').Select(static name => TreePath.Of($"r/{name}"))];
            ledger.Announce(paths[0]);
            Array.ForEach(paths[1..], target => ledger.AnnounceTarget(target, FileHint.RenamingFileTo));
        }

        ledger.BeginPass(static _ => true, static path => path.ToString() is "r/kept" or "r/gone", static _ => null);

        Assert.Equal(6, ledger.CallCount);
        Assert.Equal((Remover.Outside, Remover.Application), (FindRemover("r/kept"), FindRemover("r/gone")));

        Remover FindRemover(string file) =>
            ledger.History.Find(TreePath.Of(file), isDirectory: false).FindFileRemover(static _ => false);
    }

    [Theory]
    [MemberData(nameof(WipeSeeds))]
    public async Task A_failover_undoes_exactly_the_outside_deletions_among_renames_of_files(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        bool isHidden = seed % 2 == 1;
        List<byte> expected = [];
        for (byte n = 1; n <= 30; n++)
        {
            _ = n % 4 == 0 ? _files.Add(Pick(LocalKind.Directory)!, $"d{n}", LocalKind.Directory) : null;
            Write(Pick(LocalKind.Directory)!, [n], $"{n}");
            expected.Add(n);
        }

        await CommitAsync();
        List<string> steps = [];
        for (int step = 0; step < 100 && Pick(LocalKind.File) is { } any; step++)
        {
            // Prefers renamed files, so that the renames form chains.
            ModelInode file = any.Name[0] == 'f' ? any : Pick(LocalKind.File)!;
            (ModelInode directory, ModelInode parent) = (Pick(LocalKind.Directory)!, Pick(LocalKind.Directory)!);
            int action = random.Next(0, 13);
            steps.Add($"{step}: {action} {file.Path}={file.Data[0]} {directory.Path} {parent.Path}");
            switch (action)
            {
                case < 7:
                    await RenameAsync(file, parent, $"f{step}", isHidden);
                    break;
                case 7:
                    _files.Delete(file);
                    break;
                case 8:
                    expected.Remove(file.Data[0]);
                    await DeleteAsync(file, isHidden);
                    break;
                case 9 when !directory.Walk().Contains(parent):
                    await RenameAsync(directory, parent, $"e{step}", isHidden);
                    break;
                case 10:
                    _files.Add(parent, $"e{step}", LocalKind.Directory);
                    break;
                case 11 when seed % 4 < 2:
                    _files.Report(FileEventKind.Overflow, "");
                    break;
                case 12 when step % 2 == 0:
                    await CommitAsync();
                    break;
            }
        }

        await CommitAsync();

        byte[] found = await RestoreContentsAsync();
        Assert.True(
            expected.SequenceEqual(found),
            $"Found [{string.Join(' ', found)}] after {string.Join("; ", steps)}"
        );

        ModelInode? Pick(LocalKind kind) =>
            _files.Root.Walk().Where(each => each.Kind == kind).ToArray() is [_, ..] all
                ? all[random.Next(0, all.Length - 1)]
                : null;
    }

    private async Task<byte[]> RestoreContentsAsync() =>
        [.. (await RestoreTrashAsync()).SelectMany(path => _log.Read(path) ?? []).Order()];

    private async Task RenameAsync(ModelInode inode, ModelInode parent, string name, bool isHidden)
    {
        if (isHidden)
        {
            await WaitForScanAsync();
            DuringHidden(HiddenCalls.Rename, () => _files.Rename(inode, parent, name));
        }
        else
        {
            RenameAsApplication(inode, name, parent);
        }
    }

    private async Task DeleteAsync(ModelInode inode, bool isHidden)
    {
        if (isHidden)
        {
            await WaitForScanAsync();
            DeleteHidden(inode);
        }
        else
        {
            Delete(inode);
        }
    }
}
