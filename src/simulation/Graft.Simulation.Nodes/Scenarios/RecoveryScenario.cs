using Graft.Client;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The last phase of some runs: all nodes but one are permanently lost, and the cluster is recovered from that node,
/// which had been down for a while.
/// </summary>
internal sealed class RecoveryScenario(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    SimulatedClients clients,
    CheckedRequests requests,
    Callers callers
)
{
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(5);

    internal async Task PlayAsync()
    {
        if (!settings.HasLosses || settings.Subject is { Pages: null } || !streams.Losses.Chance(250))
        {
            return;
        }

        SimulatedNode[] all = [.. cluster.Members];
        SimulatedNode survivor = streams
            .Losses.Shuffle(all.Where(static node => node.Kind != MemberKind.Witness))
            .First();
        SimulatedNode[] lost = [.. all.Where(node => node != survivor)];
        if (!Array.Exists(lost, static node => node.Kind != MemberKind.Witness))
        {
            return;
        }

        log.Trace("world", $"recovery from quorum loss: only {survivor.Name} will survive");
        Array.ForEach(lost, node => lifecycle.StartAgain(node, node.StartCount));
        await loop.DelayAsync(RecoveryTime);
        List<(GraftClient Client, SimulatedProcess Process)> active =
        [
            clients.AddClient([.. all.Select(static node => node.Address)]),
        ];
        if (options.Effects is null && settings.Subject is null)
        {
            await CallForAsync(RecoveryTime, active);
        }
        else
        {
            Task calls = CallForAsync(RecoveryTime * 2, active);
            await KillWhileStagingAsync(survivor);
            await calls;
        }

        Array.ForEach(lost, node => lifecycle.Retire(node, "is lost"));

        // Writes that the survivor lacks are lost, even acknowledged ones.
        log.Mark(NodeMark.Recovered);
        requests.ForgetUnsettled();
        history.BeginRecovery();
        try
        {
            ClusterRecovery.Recover(
                survivor.Disk,
                [],
                new RecoveryOptions
                {
                    Groups = [GraftNode.DefaultGroup],
                    AcceptsLoss = true,
                    Drawn = streams.Losses.NextUInt64(),
                }
            );
        }
        catch (RecoveryRefusedException refused)
        {
            // For example, the survivor was a learner.
            log.Trace("world", $"can't recover the cluster from {survivor.Name}: {refused.Message}");
            return;
        }

        lifecycle.StartAgain(survivor, survivor.StartCount);
        await waiter.UntilAsync(() => survivor.IsLeader, $"{survivor.Name} must become leader after the recovery");
        ReadOnlyMemory<byte> query = settings.Subject?.DrawQuery(streams.Losses) ?? default;
        await survivor.InvokeAsync(async running =>
            await running.Group().QueryAsync(query, ReadConsistency.Linearizable, RecoveryTime, CancellationToken.None)
        );
        history.EndRecovery(survivor.Machine!.Length);

        // Add new clients, and keep the existing client, whose session was lost.
        for (int i = 0; i < 3; i++)
        {
            active.Insert(0, clients.AddClient([survivor.Address]));
        }

        long before = history.Acknowledged;
        await CallForAsync(RecoveryTime, active);
        loop.Require(history.Acknowledged > before, "a recovered cluster must accept writes");
        if (settings.Subject is { } subject)
        {
            await survivor.InvokeAsync(async _ => await survivor.Tested!.ExamineAsync());
            await subject.ReplayAsync(history, loop.Root.Time);
        }
    }

    private async Task CallForAsync(TimeSpan time, List<(GraftClient Client, SimulatedProcess Process)> active)
    {
        callers.CallAgain(active);
        await loop.DelayAsync(time);
        phase.AreCallersDone = true;

        // A call that has just started isn't counted as open yet, and must not last into the recovery.
        await loop.DelayAsync(TimeSpan.FromSeconds(1));
        await waiter.UntilCallsCompleteAsync();
    }

    /// <summary>Runs the survivor of a coming quorum loss until it has staged parts, and kills it there.</summary>
    private async Task KillWhileStagingAsync(SimulatedNode survivor)
    {
        lifecycle.StartAgain(survivor, survivor.StartCount);
        for (TimeSpan limit = loop.Elapsed + RecoveryTime; loop.Elapsed < limit; )
        {
            await loop.DelayAsync(TimeSpan.FromMilliseconds(1));
            if (
                survivor
                is { Machine: ExecutingListMachine { IsStaging: true } }
                    or { Tested: TestedExecutingMachine { IsStaging: true } }
            )
            {
                break;
            }
        }

        if (survivor.State != NodeState.Down)
        {
            lifecycle.GoDown(survivor, isPowerLost: false);
        }
    }
}
