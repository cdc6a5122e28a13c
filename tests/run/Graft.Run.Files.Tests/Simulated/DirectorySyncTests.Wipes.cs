using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

// Wipes that overlap with the application's renames, or with a rolling upgrade.
public sealed partial class DirectorySyncTests
{
    public static TheoryData<int> WipeSeeds => [.. Enumerable.Range(0, TestTier.Size(4, 100, 600))];

    [Theory]
    [InlineData("overflow", "r/b r/b/1 r/b/2")]
    [InlineData("many renames", "r/b r/b/1 r/b/2")]
    [InlineData("path reused", "r/a r/a/2 r/b r/b/1 r/b/2")]
    [InlineData("file at the old path", "r/a r/b r/b/1 r/b/2")]
    [InlineData("file at the new path", "r/b r/b.restored r/b.restored/1 r/b.restored/2")]
    [InlineData("wiped file at the new path", "r/b r/b/1 r/b/2 r/b.restored")]
    [InlineData("deleted file at the new path", "r/b r/b/1 r/b/2")]
    public async Task A_directory_that_is_renamed_during_a_wipe_keeps_its_files(string variant, string expected)
    {
        ModelInode directory = AddDirectory("a");
        ModelInode[] files = [.. Enumerable.Range(0, 3).Select(n => Write(directory, [1], $"{n}"))];
        await CommitAsync();
        _files.Delete(files[1]);
        await CommitAsync();

        if (variant is "overflow")
        {
            _files.Report(FileEventKind.Overflow, "");
        }

        for (int i = 0; variant is "many renames" && i < 4100; i++)
        {
            RenameAsApplication(directory, $"n{i % 3}");
        }

        RenameAsApplication(directory, "b");
        Delete(files[0]);
        Array.ForEach([files[2], directory], _files.Delete);
        ModelInode? added = variant switch
        {
            "overflow" or "many renames" => null,
            "path reused" => Write(AddDirectory("a"), [2], "2"),
            "file at the old path" => Write(_files.Root, [2], "a"),
            _ => Write(_files.Root, [2], "b"),
        };
        await CommitAsync();
        if (variant is "wiped file at the new path")
        {
            _files.Delete(added!);
        }
        else if (variant is "deleted file at the new path")
        {
            Delete(added!);
        }

        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
    }

    [Theory]
    [InlineData(false, "r/a r/a/1 r/b r/b/2")]
    [InlineData(true, "r/a r/a/2 r/b r/b/1")]
    public async Task The_trash_follows_an_exchange_only_if_it_succeeds(bool succeeds, string expected)
    {
        (ModelInode a, ModelInode b) = (AddDirectory("a"), AddDirectory("b"));
        ModelInode[] wiped = [Write(a, [1], "1"), Write(b, [2], "2"), a, b];
        await CommitAsync();

        _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/a"));
        _sync.Add(FileHint.RemovingDirectory, Parent, TreePath.Of("r/a"));
        _sync.Add(FileHint.Removing, Parent, TreePath.Of("r/b"));
        _sync.Add(FileHint.RemovingDirectory, Parent, TreePath.Of("r/b"));
        _sync.Add(FileHint.Exchanging, Parent, TreePath.Of("r/b"));
        (succeeds ? _files.Exchange(a, b) : null)?.Invoke();
        Array.ForEach(wiped, _files.Delete);
        await CommitAsync();

        Assert.Equal(expected, string.Join(' ', await RestoreTrashAsync()));
    }

    [Fact]
    public async Task A_file_that_is_wiped_before_its_rename_is_published_returns_with_its_old_name()
    {
        ModelInode file = Write(_files.Root, [1]);
        await CommitAsync();

        RenameAsApplication(file, "new");
        _files.Delete(file);
        await CommitAsync();

        Assert.Equal(["r/file"], await RestoreTrashAsync());
    }

    [Fact]
    public async Task A_wipe_of_several_log_entries_keeps_a_directory_whose_path_a_file_has_taken()
    {
        ModelInode file = Write(AddDirectory("d"), [1]);
        ModelInode[] others = [.. Enumerable.Range(0, 120).Select(n => Write(_files.Root, [], $"{n}".PadLeft(250)))];
        await CommitAsync();

        Array.ForEach([file, file.Parent!, .. others], _files.Delete);
        Write(_files.Root, [2], "d");
        await CommitAsync();

        Assert.Equal(["r/d", "r/d.restored", "r/d.restored/file"], (await RestoreTrashAsync())[others.Length..]);
    }

    [Theory]
    [MemberData(nameof(WipeSeeds))]
    public async Task A_restoration_has_every_published_file_that_the_application_did_not_delete(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        HashSet<byte> expected = [];
        List<string> steps = [];
        for (byte step = 1; step < 120; step++)
        {
            ModelInode[] all = [.. _files.Root.Walk()];
            ModelInode[] directories = Array.FindAll(all, static each => each.Kind == LocalKind.Directory);
            (ModelInode any, ModelInode parent) = (Pick(all), Pick(directories));
            string name = Pick(["a", "b", "cc"]);
            ModelInode? taken = parent.Children.GetValueOrDefault(name);
            int action = random.Next(0, 14);
            string description = $"{step}: {action} {any.Path} {parent.Path}/{name}";
            switch (action)
            {
                case < 3 when taken is null:
                    // Empty files compete with the directories for their names, and aren't checked.
                    _files.Add(parent, name, action == 0 ? LocalKind.File : LocalKind.Directory);
                    break;
                case 3 or 4:
                    Write(parent, [step], $"{step}");
                    break;
                case >= 5
                and < 9
                    when any.Kind == LocalKind.Directory
                        && any != taken
                        && !any.Walk().Contains(parent)
                        && taken is null or { Kind: LocalKind.Directory, Children.Count: 0 }:
                    RenameAsApplication(any, name, parent);
                    break;
                case 9 when any.Kind == LocalKind.File:
                    expected.ExceptWith(any.Data);
                    Delete(any);
                    break;
                case 10 or 11 when any != _files.Root:
                    Array.ForEach([.. any.Walk().Reverse()], _files.Delete);
                    break;
                case 12 when seed % 2 == 0:
                    _files.Report(FileEventKind.Overflow, "");
                    break;
                case 13 or 14:
                    await PublishAsync();
                    break;
                default:
                    continue;
            }

            steps.Add(description);
        }

        await PublishAsync();

        byte[] found = [.. (await RestoreTrashAsync()).SelectMany(path => _log.Read(path) ?? []).Order()];
        Assert.True(
            expected.Order().SequenceEqual(found),
            $"Lost [{string.Join(' ', expected.Except(found))}], revived [{string.Join(' ', found.Except(expected))}] "
                + $"after {string.Join("; ", steps)}"
        );

        T Pick<T>(T[] items) => items[random.Next(0, items.Length - 1)];

        Task PublishAsync()
        {
            expected.UnionWith(_files.Walk().SelectMany(static each => each.Data));
            return CommitAsync();
        }
    }
}
