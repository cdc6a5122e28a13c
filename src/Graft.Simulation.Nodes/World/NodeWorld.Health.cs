using Graft.Client;

namespace Graft.Simulation.Nodes;

/// <summary><content>Checks that a cluster which can't commit doesn't appear healthy.</content></summary>
public sealed partial class NodeWorld
{
    internal const string OutageReported = nameof(OutageReported);
    internal const string HealthConfirmed = nameof(HealthConfirmed);

    private async Task PlayOutageAsync()
    {
        Trace("world", "final phase: lasting faults, which the health evaluation must report");
        SimulatedNode[] members = [.. Members];
        (GraftClient client, SimulatedProcess process) = AddClient([.. members.Select(static node => node.Address)]);
        if (await IsReportedHealthyAsync(members[0]))
        {
            Mark(HealthConfirmed);
        }

        // One kind of fault at a time, so that an obvious fault doesn't cover for one that goes unreported.
        int kind = _losses.Next(0, 2);
        foreach (SimulatedNode node in members.Where(_ => _losses.Chance(750)))
        {
            InjectLasting(node, kind, members);
        }

        // A full disk takes writes until the log's segment ends.
        for (int written = 0; await WriteLastAsync(client, process); written++)
        {
            if (written == 100)
            {
                return;
            }
        }

        await DelayAsync(TimeSpan.FromSeconds(10));
        foreach (SimulatedNode node in members.Where(static node => node.Running is not null))
        {
            bool isHealthy = await IsReportedHealthyAsync(node);
            if (await WriteLastAsync(client, process))
            {
                return;
            }

            _history.Require(
                !isHealthy,
                $"{node.Name} must not call a cluster healthy that can't commit ({Describe()})"
            );
            Mark(OutageReported);
        }
    }

    private void InjectLasting(SimulatedNode node, int kind, SimulatedNode[] members)
    {
        if (kind == 0)
        {
            Trace(node.Name, "disk stays full");
            (node.HasFilled, node.Disk.QuotaBytes) = (true, node.Disk.UsedBytes);
        }
        else if (kind == 1)
        {
            Trace(node.Name, "disk stays stalled");
            node.StalledUntil = _loop.Now + TimeSpan.TicksPerHour;
        }
        else
        {
            Trace(node.Name, "can no longer send to the other nodes");
            Array.ForEach(members, other => _network.Cut(node.Name, other.Name));
        }
    }

    // A node that fails meanwhile reports nothing.
    private async Task<bool> IsReportedHealthyAsync(SimulatedNode node)
    {
        (SimulatedProcess process, GraftNode running) = (node.Process!, node.Running!);
        HealthReport? report = null;
        process.Start(async () => report = await HealthObserver.ObserveAsync(running, process.Time));
        await UntilAsync(() => report is not null || node.Running != running, "a health evaluation must complete");
        return report is { Passes: true };
    }
}
