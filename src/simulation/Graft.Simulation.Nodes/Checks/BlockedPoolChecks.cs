namespace Graft.Simulation.Nodes;

/// <summary>Checks with applications that block their whole thread pool for a while.</summary>
internal sealed class BlockedPoolChecks(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter
)
{
    /// <summary>The event that a node logs after too long without a leader.</summary>
    private const string LostLeader = "Leaderless";

    // How long the thread pools are blocked, in election timeouts.
    private const int BlockedFor = 10;

    /// <summary>Checks that maintaining leadership never depends on a thread pool thread.</summary>
    internal async Task CheckBlockedPoolsAsync()
    {
        if (cluster.Members.Any(static node => node.WallError != TimeSpan.Zero))
        {
            // Skip the check, because a leader whose clock is ahead transfers leadership.
            return;
        }

        network.IsCalm = true;
        await waiter.UntilLeaderAsync();
        await loop.DelayAsync(options.ElectionTimeout * 2);
        long lost = log.CountOf(LostLeader);
        log.Trace("world", "all applications block their thread pools");
        SimulatedProcess[] blocked = [.. cluster.Members.Select(static node => node.Process!)];
        Array.ForEach(blocked, static process => process.IsPoolBlocked = true);
        await WaitWhileBlockedAsync();
        Array.ForEach(blocked, static process => process.IsPoolBlocked = false);

        // Give any node that lost contact with the leader time to log the event.
        await loop.DelayAsync(options.ElectionTimeout);
        loop.Require(
            log.CountOf(LostLeader) == lost,
            $"no node may lose its leader while applications block their thread pools ({waiter.Describe()})"
        );
        network.IsCalm = false;
    }

    /// <summary>Checks that revoking a leadership token never depends on a thread pool thread.</summary>
    internal async Task CheckBlockedTransferAsync()
    {
        if (
            cluster.Members.FirstOrDefault(static node => node.IsLeader)
            is not { Running: { } leader, Process: { } process }
        )
        {
            return;
        }

        CancellationToken held = leader.Group().Leadership;
        process.IsPoolBlocked = true;
        process.Start(async () =>
        {
            try
            {
                await leader.Group().TransferLeadershipAsync(null, options.ElectionTimeout, CancellationToken.None);
            }
            catch (GraftException)
            {
                // No other member can lead.
            }
        });
        await loop.DelayAsync(options.ElectionTimeout * 2);
        bool isRevoked = held != leader.Group().Leadership;

        // In a simulation, the cancellation is a separate turn, which may be late.
        await loop.DelayAsync(options.ElectionTimeout + process.LateMax);
        loop.Require(
            held.IsCancellationRequested || !isRevoked,
            $"a former leader's token must be canceled while its thread pool is blocked ({waiter.Describe()})"
        );
        process.IsPoolBlocked = false;
    }

    // State machines may need the pool. A leader whose state machine stays behind another voter's is stalled, and must
    // transfer leadership (docs/internals/fitness.md). In that case only, the wait ends just before the limit, which is
    // still several election timeouts.
    private async Task WaitWhileBlockedAsync()
    {
        TimeSpan whole = options.ElectionTimeout * BlockedFor;
        TimeSpan beforeStall = GroupFitness.Limit - options.ElectionTimeout;
        await loop.DelayAsync(whole < beforeStall ? whole : beforeStall);
        if (whole > beforeStall && !IsLeaderBehind())
        {
            await loop.DelayAsync(whole - beforeStall);
        }
    }

    private bool IsLeaderBehind() =>
        cluster.Leading?.Running is { } leader
        && cluster.Members.Any(node =>
            node.Kind != MemberKind.Witness && node.Running?.Group().Applied > leader.Group().Applied
        );
}
