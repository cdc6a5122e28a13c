using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Starts copies of running members' directories on other machines, and restarts them in a loop once they are refused.
/// <see cref="NodeHost"/> fails the run if an original is refused.
/// </summary>
internal sealed class CopyScenario(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeRunSettings settings,
    SeededRandom random,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    LeaderRequests leaderRequests,
    OtherGroups groups,
    NodeConfigurator configurator,
    MachineFactory machines
)
{
    // Long enough for every node to connect to the voters, and to report its log.
    private static readonly TimeSpan ReportTime = TimeSpan.FromSeconds(5);

    internal async Task PlayAsync()
    {
        // A corrupt directory may fail to start for other reasons.
        if (
            !settings.HasLosses
            || settings.Subject is not null
            || !random.Chance(400)
            || cluster.Members.Any(static node => node.IsCorrupted)
        )
        {
            return;
        }

        log.Trace("world", "the operator starts copies of data directories");
        await SettleAsync();
        SimulatedNode[] originals = [.. random.Shuffle(cluster.Members).Take(random.Next(1, cluster.Members.Count()))];
        SimulatedNode[] copies = [.. originals.Select(CopyOf)];

        // Without a restart of its original, a copy has the higher incarnation. With two, it has the lower.
        int restarts = random.Chance(500) ? 0 : random.Next(1, 2);
        for (int i = 0; i < restarts; i++)
        {
            lifecycle.End(originals[0], isPowerLost: false, TimeSpan.Zero);
            await SettleAsync();
        }

        Membership members = cluster.Leading!.Running!.Group().Members;
        foreach ((SimulatedNode original, SimulatedNode copy) in originals.Zip(copies))
        {
            // If a copy can't reach its original, another voter must detect it.
            if (random.Chance(700) && cluster.Members.Any(node => node != original && members.IsVoter(node.Id!.Value)))
            {
                network.Cut(copy.Name, original.Name);
            }
        }

        await StartAllAsync(copies, "a copy of a running member must be refused");
        for (int rounds = random.Next(1, 3); rounds > 0; rounds--)
        {
            // The nodes that know about the copies may be down.
            SimulatedNode[] down = [.. cluster.Members.Where(_ => random.Chance(600))];
            Array.ForEach(down, node => lifecycle.GoDown(node, isPowerLost: false));
            await StartAllAsync(copies, "a refused directory must stay refused");
            Array.ForEach(down, node => lifecycle.StartAgain(node, node.StartCount));
            await SettleAsync();
        }

        network.HealAll();
        await leaderRequests.WriteAtLeaderAsync();
        await SettleAsync();
    }

    private async Task SettleAsync()
    {
        await waiter.UntilLeaderAsync();
        await loop.DelayAsync(ReportTime);
        await waiter.UntilAsync(
            () => cluster.HasLeader() && groups.HasConvergedInAll(),
            "all nodes must reach the same state"
        );
    }

    private SimulatedNode CopyOf(SimulatedNode original)
    {
        log.CountFault("StartCopy");
        var copy = new SimulatedNode($"{original.Name}c", original.Disk.Fork(), original.WallError, original.Drift)
        {
            Kind = original.Kind,
            Stored = original.Stored?.Copy(random.Fork()),
        };
        cluster.UpdateJoinAddresses(copy);
        return copy;
    }

    private async Task StartAllAsync(SimulatedNode[] copies, string expectation)
    {
        foreach (SimulatedNode copy in copies)
        {
            copy.StartCount++;
            copy.Stored?.Restart();
            copy.State = NodeState.Starting;
            var process = new NodeProcess(loop, copy, origin: 0);
            copy.Process = process;
            process.Start(() => RunAsync(copy, process));
        }

        await waiter.UntilAsync(() => copies.All(static copy => copy.State == NodeState.Down), expectation);
    }

    private async Task RunAsync(SimulatedNode copy, SimulatedProcess process)
    {
        NodeOptions options = configurator.CreateOptions(copy, process);
        options.OnAlarm = null;
        ListMachine machine = machines.CreateMachine(copy, process);
        Exception? failure;
        try
        {
            GraftNode started = await GraftNode.StartAsync(
                options,
                configurator.CreateSeams(copy, process),
                group => group == GraftNode.DefaultGroup ? machine : machines.OtherMachineOf(copy, process, group),
                CancellationToken.None
            );
            loop.Require(copy.StartCount == 1, $"a refused directory must stay refused: {copy.Name}");
            failure = await started.Failed;
        }
        catch (OutdatedDirectoryException refusal)
        {
            failure = refusal;
        }

        loop.Require(failure is OutdatedDirectoryException, $"{copy.Name} must be refused, but ended with: {failure}");
        log.Trace(copy.Name, $"exits: {failure?.Message}");

        // The verdict must survive a power loss.
        lifecycle.KillProcess(copy);
        network.Lose(copy.Name, isDark: false);
        copy.Disk.Crash(CrashMode.Drawn);
    }
}
