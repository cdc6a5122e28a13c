namespace Graft.Simulation.Nodes;

/// <summary>The second phase: faults stop, and the cluster must meet the guarantees of a healed cluster.</summary>
internal sealed class HealingPhase(
    WorldLoop loop,
    NodeRunSettings settings,
    RunPhase phase,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    AdminRequests admin,
    OtherGroups groups,
    FaultInjector injector,
    ClientChecks clientChecks,
    RolloutChecks rolloutChecks,
    MemberRetirement retirement,
    EffectsScenario effectsScenario
)
{
    internal async Task PlayAsync()
    {
        log.Trace("world", "phase 2: faults stop, and the cluster must recover");
        phase.IsCalm = true;
        injector.HealAll();
        await waiter.UntilAsync(
            () => cluster.Nodes.All(static node => node.IsRetired || node.Running is not null),
            "all nodes must be running again"
        );
        if (settings.Subject is { } rotten)
        {
            await RepairStatesAsync(rotten);
        }

        await retirement.RetireRemovedAsync();
        await waiter.UntilLeaderAsync();
        phase.AreCallersDone = true;
        await waiter.UntilCallsCompleteAsync();
        await rolloutChecks.CheckRolloutsAsync();
        await effectsScenario.PlayAsync();
        await clientChecks.SettleAllAsync();
        await clientChecks.WriteLastAsync();
        await waiter.UntilAsync(cluster.HaveConverged, "all nodes must reach the same state");
        await groups.SettleGroupsAsync();
        await CheckIdleAsync();
    }

    /// <summary>
    /// Runs an integrity check on each corrupted node, as an operator would. A corrupt state is discarded on the next
    /// write and restored from other nodes.
    /// </summary>
    private async Task RepairStatesAsync(Subject subject)
    {
        foreach (
            SimulatedNode node in cluster.Members.Where(node => subject.CorruptNodes.Contains(node.Name)).ToArray()
        )
        {
            await node.InvokeAsync(async _ => await node.Tested!.ExamineAsync());
            GraftNode running = node.Running!;
            node.Process!.Start(() => admin.TakeSnapshotAsync(node, running));
            await loop.DelayAsync(TimeSpan.FromSeconds(5));
            await waiter.UntilAsync(() => node.Running is not null, $"{node.Name} must be running again");
        }

        subject.CorruptNodes.Clear();
    }

    private async Task CheckIdleAsync()
    {
        foreach (SimulatedNode node in cluster.Members)
        {
            // A node occasionally makes short internal requests. A request that is still pending after many polls is a
            // leak.
            GroupStatus[] busy = [];
            for (int i = 0; i < ClusterWaiter.PollsMax && (i == 0 || busy.Length > 0); i++)
            {
                await loop.DelayAsync(TimeSpan.FromMilliseconds(100));
                NodeStatus status = await node.InvokeAsync(static running => running.StatusAsync());
                busy =
                [
                    .. status.Groups.Where(static group =>
                        group.Pending
                            is not {
                                WritesAppended: 0,
                                WritesHeld: 0,
                                QueuedBytes: 0,
                                ReadsUnconfirmed: 0,
                                ReadsUnapplied: 0
                            }
                    ),
                ];
                loop.Require(
                    status.Groups.All(static group => group.Halted is null),
                    $"no state machine may remain halted: {node.Name} {status.Groups[0].Halted?.Message}"
                );
            }

            loop.Require(
                busy.Length == 0,
                $"an idle node must have no pending requests: {node.Name} has {busy.FirstOrDefault()?.Pending}"
            );
        }
    }
}
