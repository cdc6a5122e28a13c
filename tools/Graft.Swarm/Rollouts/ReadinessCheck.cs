using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>Checks that readiness keeps following a node's progress after the node has been ready once.</summary>
internal static class ReadinessCheck
{
    private const int HangMilliseconds = 8000;

    /// <summary>Hangs one disk of a healthy cluster during a write. The node keeps receiving heartbeats.</summary>
    internal static async Task RunAsync(RolloutCluster cluster)
    {
        RolloutMachine machine = cluster.Draw();
        cluster.Record("hung disks", machine.Name);
        machine.DiskHangsUntil = cluster.Loop.Elapsed + TimeSpan.FromMilliseconds(HangMilliseconds);
        GroupId group = cluster.Random.Chance(500) ? GraftNode.DefaultGroup : RolloutCluster.Configured;
        _ = cluster.CallAsync(cluster.Draw(), node => node.Group(group).WriteAsync("<hang>"u8.ToArray()).AsTask());

        await cluster.DelayAsync(HangMilliseconds - 500);
        if (await IsReadyAsync(cluster, machine))
        {
            cluster.Loop.Fail($"invariant violated: a node that stores no entries isn't ready: {machine.Name}");
        }

        for (int polls = 0; !await IsReadyAsync(cluster, machine); polls++)
        {
            if (polls == 100)
            {
                cluster.Loop.Fail($"invariant violated: a node is ready again once its disk works: {machine.Name}");
            }

            await cluster.DelayAsync(200);
        }
    }

    private static async Task<bool> IsReadyAsync(RolloutCluster cluster, RolloutMachine machine)
    {
        bool isReady = false;
        await cluster.CallAsync(machine, async node => isReady = (await node.StatusAsync()).IsReady);
        return isReady;
    }
}
