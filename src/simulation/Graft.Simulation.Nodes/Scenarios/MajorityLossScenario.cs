namespace Graft.Simulation.Nodes;

/// <summary>
/// The last phase of some runs: more data is lost than a cluster can tolerate. The cluster may stall forever, but must
/// never return a wrong result.
/// </summary>
internal sealed class MajorityLossScenario(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    SimulatedClients clients,
    CheckedRequests requests,
    LeaderRequests leaderRequests,
    Callers callers,
    DiskFaults diskFaults
)
{
    private static readonly TimeSpan BeyondTime = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Returns whether this phase ran. If so, the run ends, because the cluster can't be expected to settle afterward.
    /// </summary>
    internal async Task<bool> PlayAsync()
    {
        if (
            !settings.HasLosses
            || settings.Subject is not null
            || !streams.Losses.Chance(200)
            || cluster.Leading is not { Running: { } running } leader
            || running.Group().Members.IncomingVoters.Length < 3
        )
        {
            return false;
        }

        log.Trace("world", "final phase: more data is lost than the cluster can tolerate");
        streams.Faults = streams.Losses;
        log.Mark(NodeMark.MajorityLost);
        await leaderRequests.WriteAtLeaderAsync();
        if (streams.Losses.Chance(600))
        {
            await LoseWhileLeaderSleepsAsync(leader);
        }
        else
        {
            foreach (SimulatedNode node in cluster.Members.Where(_ => streams.Losses.Chance(700)).ToArray())
            {
                LoseLog(node);
            }
        }

        callers.CallAgain(clients.All.Take(options.Clients));
        callers.StartEmbedded();
        await loop.DelayAsync(BeyondTime);
        phase.AreCallersDone = true;
        return true;
    }

    // The leader is paused and isolated, and a new leader is elected. The new leader is then lost permanently, and most
    // of its followers lose their logs, including their record of the new term.
    private async Task LoseWhileLeaderSleepsAsync(SimulatedNode oldLeader)
    {
        log.Trace(oldLeader.Name, "is paused and isolated while leader");
        SimulatedNode[] others = [.. cluster.Members.Where(node => node != oldLeader)];
        foreach (SimulatedNode other in others)
        {
            network.Cut(oldLeader.Name, other.Name);
            network.Cut(other.Name, oldLeader.Name);

            // Drop messages in transit, which would reveal the new term as soon as the old leader resumes.
            network.Reset(oldLeader.Name, other.Name);
        }

        oldLeader.Process!.Pause();
        await waiter.UntilAsync(
            () => cluster.Members.Any(node => node != oldLeader && node.IsLeader),
            "the other nodes must elect a leader"
        );
        SimulatedNode next = cluster.Members.First(node => node != oldLeader && node.IsLeader);
        GraftNode running = next.Running!;
        var timeout = TimeSpan.FromSeconds(5);
        for (int writes = streams.Losses.Next(1, 4); writes > 0; writes--)
        {
            requests.StartWrite(next.Process!, running, timeout, streams.Losses);
        }

        await loop.DelayAsync(streams.Losses.Around(TimeSpan.FromSeconds(1)));
        lifecycle.GoDown(next, isPowerLost: true);
        foreach (
            SimulatedNode node in cluster
                .Members.Where(node => node != oldLeader && node != next && streams.Losses.Chance(800))
                .ToArray()
        )
        {
            LoseLog(node);
        }

        await loop.DelayAsync(streams.Losses.Around(TimeSpan.FromMilliseconds(200)));
        log.Trace(oldLeader.Name, "resumes");
        foreach (SimulatedNode other in others)
        {
            network.Heal(oldLeader.Name, other.Name);
            network.Heal(other.Name, oldLeader.Name);
        }

        oldLeader.Process!.Resume();
    }

    private void LoseLog(SimulatedNode node)
    {
        if (node.State != NodeState.Down)
        {
            lifecycle.End(node, isPowerLost: true, streams.Losses.Around(TimeSpan.FromMilliseconds(100)));
        }

        diskFaults.Damage(node, NodeLoss.Log);
    }
}
