namespace Graft.Simulation.Nodes;

/// <summary>Writes and reads at the current leader, and fails the run unless one of a few attempts succeeds.</summary>
internal sealed class LeaderRequests(
    WorldLoop loop,
    RandomStreams streams,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    CheckedRequests requests
)
{
    internal async Task WriteAtLeaderAsync()
    {
        long before = history.Acknowledged;
        for (int i = 0; i < ClusterWaiter.SettleAttempts && history.Acknowledged == before; i++)
        {
            await waiter.UntilAsync(() => cluster.Leading is not null, "a leader must be elected");
            SimulatedNode leader = cluster.Leading!;
            requests.StartWrite(leader.Process!, leader.Running!, TimeSpan.FromSeconds(8), streams.Losses);
            await loop.DelayAsync(TimeSpan.FromMilliseconds(1));
            await waiter.UntilCallsCompleteAsync();
        }

        loop.Require(history.Acknowledged > before, "a majority that is up, connected and intact must accept writes");
    }

    internal async Task ReadAtLeaderAsync()
    {
        long before = history.Reads;
        for (int i = 0; i < ClusterWaiter.SettleAttempts && history.Reads == before; i++)
        {
            await waiter.UntilAsync(() => cluster.Leading is not null, "a leader must be elected");
            SimulatedNode leader = cluster.Leading!;
            GraftNode running = leader.Running!;
            var timeout = TimeSpan.FromSeconds(8);
            leader.Process!.Start(() =>
                requests.ReadAsync(leader.Process, timeout, ReadConsistency.Linearizable, streams.Losses, async query =>
                    await running
                        .Group()
                        .QueryAsync(query, ReadConsistency.Linearizable, timeout, CancellationToken.None)
                )
            );
            await loop.DelayAsync(TimeSpan.FromMilliseconds(1));
            await waiter.UntilCallsCompleteAsync();
        }

        loop.Require(
            history.Reads > before,
            "acknowledged writes must be readable from a majority that is up, connected and intact"
        );
    }
}
