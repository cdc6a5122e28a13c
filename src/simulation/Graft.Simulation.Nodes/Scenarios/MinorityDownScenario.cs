using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Takes a minority of the machines down. The remaining nodes must keep serving requests.</summary>
internal sealed class MinorityDownScenario(
    WorldLoop loop,
    NodeWorldOptions options,
    RandomStreams streams,
    RunLog log,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    CheckedRequests requests,
    LeaderRequests leaderRequests,
    OtherGroups groups,
    NetworkFaults networkFaults,
    DiskFaults diskFaults
)
{
    private static readonly TimeSpan FreeSpaceDetectionTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Some machines fail at once during writes, or all lose power and some don't return. A majority remains, including
    /// a node that stores state.
    /// </summary>
    internal async Task PlayAsync()
    {
        await waiter.UntilAsync(
            () => cluster.HasLeader() && groups.HasConvergedInAll(),
            "all nodes must reach the same state"
        );
        SimulatedNode leader = cluster.Leading!;
        Membership members = leader.Running!.Group().Members;
        SimulatedNode[] voters =
        [
            .. streams.Losses.Shuffle(cluster.Members.Where(node => members.IsVoter(node.Id!.Value))),
        ];
        int most = (members.IncomingVoters.Length - 1) / 2;
        bool isBlackout = streams.Losses.Chance(500);

        SimulatedNode[] missing = [.. voters.OrderBy(node => !isBlackout && node == leader ? 0 : 1).Take(most)];
        SimulatedNode[] left = [.. cluster.Members.Except(missing)];
        if (!cluster.Suffice(left))
        {
            return;
        }

        // Don't fill disks if there is a witness: its acknowledgement would replace that of the member whose disk is
        // full, so the newest payloads could be on the leader alone.
        bool mayFill = !isBlackout && !Array.Exists(voters, static node => node.Kind == MemberKind.Witness);
        SimulatedNode[] full = mayFill ? [.. left.Where(_ => streams.Losses.Chance(200))] : [];
        Array.ForEach(full, diskFaults.FillUp);
        await WriteAndCrashAsync(leader, missing, isBlackout);
        log.Trace("world", $"remaining nodes: {string.Join(", ", left.Select(static node => node.Name))}");
        await waiter.UntilAsync(
            () => left.Any(static node => node.IsLeader),
            $"{string.Join(", ", left.Select(static node => node.Name))} must elect a leader"
        );
        Array.ForEach(full, static node => node.Disk.QuotaBytes = null);
        await waiter.UntilAsync(
            () => left.Any(node => node.IsLeader && node.Machine!.Length >= history.Floor),
            "the leader must have all acknowledged writes"
        );
        await leaderRequests.ReadAtLeaderAsync();
        if (full.Length > 0)
        {
            // A node checks for free space once per second, and rejects writes until then.
            await loop.DelayAsync(FreeSpaceDetectionTime);
        }

        await leaderRequests.WriteAtLeaderAsync();
        log.Mark(NodeMark.PartSufficed);
        if (streams.Losses.Chance(500))
        {
            await loop.DelayAsync(streams.Losses.Around(TimeSpan.FromSeconds(10)));
        }

        foreach (SimulatedNode node in missing)
        {
            lifecycle.StartAgain(node, node.StartCount);
        }

        await waiter.UntilAsync(
            () => cluster.HasLeader() && groups.HasConvergedInAll(),
            "all nodes must reach the same state"
        );
    }

    private async Task WriteAndCrashAsync(SimulatedNode leader, SimulatedNode[] missing, bool isBlackout)
    {
        if (streams.Losses.Chance(300))
        {
            // Delay the entries to one follower, although that follower stays up the whole time.
            SimulatedNode late = cluster.Members.ElementAt(streams.Losses.Next(0, cluster.Members.Count() - 1));
            networkFaults.Clog(leader.Name, late.Name, streams.Losses.Next(TimeSpan.Zero, options.ElectionTimeout / 2));
        }

        GraftNode running = leader.Running!;
        for (int writes = streams.Losses.Next(0, 4); writes > 0; writes--)
        {
            requests.StartWrite(leader.Process!, running, TimeSpan.FromSeconds(5), streams.Losses);
        }

        await loop.DelayAsync(
            streams.Losses.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(streams.Losses.Chance(500) ? 5 : 50))
        );
        foreach (SimulatedNode node in cluster.Members.ToArray())
        {
            if (missing.Contains(node))
            {
                lifecycle.GoDown(node, isPowerLost: isBlackout || streams.Losses.Chance(500));
            }
            else if (isBlackout)
            {
                lifecycle.End(node, isPowerLost: true, streams.Losses.Around(TimeSpan.FromSeconds(1)));
            }
        }
    }
}
