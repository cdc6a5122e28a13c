using System.IO.Hashing;
using Graft.Consensus;
using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>Deletes the directories from outside during several rounds, and checks their restore.</summary>
internal sealed class ModelWipe(ModelFileSystem files, DirectorySync sync, LocalPageLog log, ModelClock clock)
{
    internal async Task RunAsync(SeededRandom random)
    {
        // The earlier deletions must be too old to return.
        await WorkAfterAsync(TimeSpan.FromSeconds(3));
        clock.Advance(TimeSpan.FromSeconds(3));
        DateTimeOffset began = clock.GetUtcNow();
        string[] before = DescribeTree();
        foreach (ModelInode inode in files.Walk().Reverse().ToArray())
        {
            if (inode is { Parent: not null, Children.Count: 0, IsSqlite: false })
            {
                files.Delete(inode);
                await (random.Chance(400) ? WorkAfterAsync(TimeSpan.FromSeconds(1)) : Task.CompletedTask);
            }
        }

        PageRun run = await log.BeginRunAsync();
        TimeSpan age = clock.GetUtcNow() - began + TimeSpan.FromSeconds(1);
        await TrashRestoration.Select(log.Machine.Tree, age, clock.GetUtcNow()).ApplyAsync(run, clock);
        string[] after = DescribeTree();
        ModelCheck.True(
            before.SequenceEqual(after, StringComparer.Ordinal),
            $"a wipe must be undone: before {string.Join(' ', before)}; after {string.Join(' ', after)}"
        );
    }

    private async Task WorkAfterAsync(TimeSpan pause)
    {
        sync.Poll();
        clock.Advance(pause);
        sync.Poll();
        await sync.WorkAsync(CancellationToken.None);
    }

    private string[] DescribeTree() =>
        [
            .. log.ListTree(default)
                .Select(each =>
                    $"{each.Path}:{each.Entry.Attributes.Mode}:{XxHash32.HashToUInt32(log.Read(each.Path)):x}"
                ),
        ];
}
