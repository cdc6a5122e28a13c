using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>Injects one fault at a time, and ends each fault without enlarging a disk.</summary>
internal sealed class DiskFaults(DiskCluster cluster)
{
    private const int FaultsMax = 6;

    private readonly SeededRandom _random = cluster.Random.Fork();

    /// <summary>Injects faults while a task is running.</summary>
    internal async Task RunDuringAsync(Task workload)
    {
        for (int left = _random.Next(0, FaultsMax); left > 0 && !workload.IsCompleted; left--)
        {
            await cluster.DelayAsync(_random.Next(0, 1500));
            DiskNode node = cluster.DrawNode();
            await (
                _random.Next(0, 4) switch
                {
                    0 or 1 => RestartAsync(node, losesPower: _random.Chance(500)),
                    2 => IsolateAsync(node),
                    3 => FillAsync(node),
                    _ => DamageAsync(node),
                }
            );
        }

        await workload;
    }

    private Task LastAsync() => cluster.DelayAsync(_random.Next(0, 4000));

    internal async Task RestartAsync(DiskNode node, bool losesPower)
    {
        cluster.Record(losesPower ? "power lost" : "killed", node.Name);
        cluster.Kill(node, losesPower);
        await LastAsync();
        cluster.Start(node);
    }

    internal async Task IsolateAsync(DiskNode node)
    {
        cluster.Record("isolated", node.Name);
        foreach (DiskNode other in cluster.Nodes.Where(other => other != node))
        {
            cluster.Network.Cut(node.Name, other.Name);
            cluster.Network.Cut(other.Name, node.Name);
        }

        await LastAsync();
        cluster.Network.HealAll();
    }

    /// <summary>Takes at least a part of the free space for a while, as another program would.</summary>
    internal async Task FillAsync(DiskNode node, int tenthsMin = 5)
    {
        node.ForeignBytes = node.Measure().FreeBytes * _random.Next(tenthsMin, 10) / 10;
        cluster.Record("filled", $"{node.Name} by {node.ForeignBytes / DiskPlan.Unit}");
        await LastAsync();
        node.ForeignBytes = 0;
    }

    private async Task DamageAsync(DiskNode node)
    {
        if (node.Database is not { Group.View: { Halted: null, IsRestoring: false } })
        {
            return;
        }

        cluster.Record("damaged", node.Name);
        foreach (string file in node.Disk.VisibleFiles.Where(IsBaseFile))
        {
            node.Disk.MakeUnreadable(file, 0, int.MaxValue);
        }

        node.Disk.EvictCache();
        await cluster.CallAsync(node, static database =>
        {
            database.Machine.CheckIntegrity();
            return Task.CompletedTask;
        });
    }

    private static bool IsBaseFile(string path) => Pages.StoreNames.IsBase(Path.GetFileName(path));
}
