using Graft.Consensus;
using Graft.Storage;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Random renames and deletions among a few names, which are therefore reused all the time.</summary>
/// <remarks>
/// <see cref="DirectoryHistory"/> checks after every log entry that the roots equal a state that the directories had,
/// and that every vanished file is in the trash. Each run ends with a restore of all deletions.
/// </remarks>
public sealed class DeletionModelTests
{
    private const int Steps = 150;

    private static readonly string[] Names = ["a", "b", "cc", "d"];

    [Fact]
    public async Task The_roots_mirror_the_directories_and_the_trash_has_every_vanished_file()
    {
        int seeds = TestTier.Size(20, 2000, 240_000);
        int trashed = 0;

        await Parallel.ForAsync(0, seeds, TestContext.Current.CancellationToken, async (seed, _) =>
            Interlocked.Add(ref trashed, await RunAsync(seed))
        );

        Assert.InRange(trashed, seeds, int.MaxValue);
    }

    // Returns the number of files that went to the trash.
    private static async Task<int> RunAsync(int seed)
    {
        var clock = new ModelClock();
        var random = new SeededRandom((ulong)seed);
        var files = new ModelFileSystem(clock) { HasBirthTimes = seed % 5 != 0 };
        using var manifest = new FileManifest(new MemoryDisk());
        await using LocalPageLog log = await LocalPageLog.OpenAsync(clock);
        var context = new SyncContext(
            [TreePath.Of(ModelFileSystem.RootName)],
            files,
            log.Machine.Tree,
            manifest,
            static (path, _) => path == TreePath.Of("r/cache"),
            clock
        )
        {
            Trash = new TrashPolicy { Warn = static warning => Assert.Fail(warning) },
        };
        await DirectoryImport.RunAsync(context, await log.BeginRunAsync(), [], CancellationToken.None);
        using var sync = new DirectorySync(context, await log.BeginRunAsync());
        Assert.Null(await sync.BeginAsync(CancellationToken.None));
        sync.Application = new ModelSupervisor(files);
        var history = new DirectoryHistory(files, log);
        history.Record();

        // The log would take an exception for a failed write, and try again.
        string? violation = null;
        TreeFile[] roots = log.ReadRoots();
        Dictionary<string, byte[]> deleted = [];
        log.Applied = () =>
        {
            violation ??= Record.Exception(history.Check)?.Message;
            foreach (TreeFile file in roots.Where(each => each.Data is not null && IsInTrash(each.Entry)))
            {
                deleted[file.Path] = file.Data!;
            }

            roots = log.ReadRoots();
        };
        List<string> steps = [];
        for (byte step = 1; step <= Steps && violation is null; step++)
        {
            // Each file gets its own birth time.
            clock.Advance(TimeSpan.FromMilliseconds(4));
            if (step < Steps && random.Next(0, 19) > 0)
            {
                steps.Add(Change(files, random, step, overflows: seed % 2 == 0));
                continue;
            }

            steps.Add("publish");
            history.Record();
            Task<string?> barrier = sync.WaitAsync(CancellationToken.None).AsTask();
            await sync.WorkAsync(CancellationToken.None);
            violation ??= await barrier ?? Record.Exception(() => history.Acknowledge(history.Now))?.Message;
        }

        log.Applied = null;
        violation ??= await CheckRestoreAsync(log, clock, deleted);
        Assert.True(
            violation is null,
            $"Seed {seed}: {violation}, after {string.Join("; ", steps.Where(static each => each != ""))}"
        );
        return history.Trashed;

        bool IsInTrash(TreeEntry entry) => log.Machine.Tree.FindPath(entry.Id, entry.Version)?.Root == TreePath.Trash;
    }

    // A restore must keep every present file, and put the last deleted contents at every path that is free.
    private static async Task<string?> CheckRestoreAsync(
        LocalPageLog log,
        ModelClock clock,
        Dictionary<string, byte[]> deleted
    )
    {
        var before = log.ReadRoots().ToDictionary(static each => each.Path, static each => each.Data);
        await TrashRestoration
            .Select(log.Machine.Tree, TimeSpan.FromHours(1), clock.GetUtcNow())
            .ApplyAsync(await log.BeginRunAsync(), clock);
        var after = log.ReadRoots().ToDictionary(static each => each.Path, static each => each.Data);

        string? wrong = after.Keys.Union(before.Keys).Union(deleted.Keys).FirstOrDefault(path => !IsCorrect(path));
        return wrong is null ? null : $"the restore has left the wrong entry at {wrong}";

        bool IsCorrect(string path) =>
            (before.TryGetValue(path, out byte[]? old), after.TryGetValue(path, out byte[]? data)) switch
            {
                (true, var isKept) => isKept && data.AsSpan().SequenceEqual(old.AsSpan()),
                (false, true) => data is null || data.AsSpan().SequenceEqual(deleted.GetValueOrDefault(path).AsSpan()),
                _ => after.Any(file =>
                    file.Value is not null && path.StartsWith($"{file.Key}/", StringComparison.Ordinal)
                ),
            };
    }

    // Returns a description of the change, or an empty text if the chosen one is impossible.
    private static string Change(ModelFileSystem files, SeededRandom random, byte contents, bool overflows)
    {
        ModelInode[] all = [.. files.Walk()];
        (ModelInode any, ModelInode other) = (Pick(all), Pick(all));
        ModelInode parent = Pick(Array.FindAll(all, static each => each.Kind == LocalKind.Directory));
        string name = Pick(Names);
        (string source, string target) = (any.Path, $"{parent.Path}/{name}");
        ModelInode? taken = parent.Children.GetValueOrDefault(name);
        bool areFiles = any != other && (any.Kind, other.Kind) is (LocalKind.File, LocalKind.File);
        switch (random.Next(0, 21))
        {
            case 0 or 1 when taken is null:
                files.Add(parent, name, LocalKind.Directory);
                return $"mkdir {target}";
            case >= 2 and < 8 when taken is null:
                files.Write(files.Add(parent, name, LocalKind.File), [contents]);
                return $"create {target}";
            case >= 8 and < 15 when CanMove():
                files.Rename(any, parent, name);
                return $"mv {source} {target}";
            case 15 or 16 when any != files.Root && any.Children.Count == 0:
            case 17 when any != files.Root:
                Array.ForEach([.. any.Walk().Reverse()], files.Delete);
                return $"rm -r {source}";
            case 18 when overflows:
                files.Report(FileEventKind.Overflow, "");
                return "overflow";
            case 19 when areFiles:
                files.Exchange(any, other)();
                return $"exchange {source} {any.Path}";
            case 20 when any.Kind == LocalKind.File:
                files.Rename(any, files.Root, "cache");
                files.Delete(any);
                return $"exclude {source}";
            default:
                return "";
        }

        bool CanMove() =>
            any != taken
            && !any.Walk().Contains(parent)
            && (taken is null || (taken.Kind == any.Kind && taken.Children.Count == 0));

        T Pick<T>(T[] items) => items[random.Next(0, items.Length - 1)];
    }
}
