using Graft.Client;

namespace Graft.Simulation.Nodes;

/// <summary>Checks that a cluster which can't commit doesn't appear healthy.</summary>
internal sealed class OutageScenario(
    WorldLoop loop,
    SimulatedNetwork network,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    SimulatedClients clients,
    ClientChecks clientChecks
)
{
    internal const string OutageReported = nameof(OutageReported);
    internal const string HealthConfirmed = nameof(HealthConfirmed);

    internal async Task PlayAsync()
    {
        log.Trace("world", "final phase: lasting faults, which the health evaluation must report");
        SimulatedNode[] members = [.. cluster.Members];
        (GraftClient client, SimulatedProcess process) = clients.AddClient([
            .. members.Select(static node => node.Address),
        ]);
        if (await IsReportedHealthyAsync(members[0]))
        {
            log.Mark(HealthConfirmed);
        }

        // One kind of fault at a time, so that an obvious fault doesn't cover for one that goes unreported.
        int kind = streams.Losses.Next(0, 2);
        foreach (SimulatedNode node in members.Where(_ => streams.Losses.Chance(750)))
        {
            InjectLasting(node, kind, members);
        }

        // A full disk takes writes until the log's segment ends.
        for (int written = 0; await clientChecks.WriteLastAsync(client, process); written++)
        {
            if (written == 100)
            {
                return;
            }
        }

        await loop.DelayAsync(TimeSpan.FromSeconds(10));
        foreach (SimulatedNode node in members.Where(static node => node.Running is not null))
        {
            bool isHealthy = await IsReportedHealthyAsync(node);
            if (await clientChecks.WriteLastAsync(client, process))
            {
                return;
            }

            loop.Require(
                !isHealthy,
                $"{node.Name} must not call a cluster healthy that can't commit ({waiter.Describe()})"
            );
            log.Mark(OutageReported);
        }
    }

    private void InjectLasting(SimulatedNode node, int kind, SimulatedNode[] members)
    {
        if (kind == 0)
        {
            log.Trace(node.Name, "disk stays full");
            (node.HasFilled, node.Disk.QuotaBytes) = (true, node.Disk.UsedBytes);
        }
        else if (kind == 1)
        {
            log.Trace(node.Name, "disk stays stalled");
            node.StalledUntil = loop.Now + TimeSpan.TicksPerHour;
        }
        else
        {
            log.Trace(node.Name, "can no longer send to the other nodes");
            Array.ForEach(members, other => network.Cut(node.Name, other.Name));
        }
    }

    // A node that fails meanwhile reports nothing.
    private async Task<bool> IsReportedHealthyAsync(SimulatedNode node)
    {
        (SimulatedProcess process, GraftNode running) = (node.Process!, node.Running!);
        HealthReport? report = null;
        process.Start(async () => report = await HealthObserver.ObserveAsync(running, process.Time));
        await waiter.UntilAsync(
            () => report is not null || node.Running != running,
            "a health evaluation must complete"
        );
        return report is { Passes: true };
    }
}
