using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Sequences of faults that independent random faults rarely produce.</summary>
internal sealed class FaultSequences(
    WorldLoop loop,
    NodeWorldOptions options,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    NodeLifecycle lifecycle,
    AdminRequests admin,
    CheckedRequests requests,
    NetworkFaults networkFaults,
    DiskFaults diskFaults
)
{
    // Makes a node fall behind the other nodes' compacted logs. On return, the node must install a snapshot while
    // replaying its own log and serving calls, and may crash meanwhile.
    internal void Overtake(SimulatedNode node)
    {
        SeededRandom random = streams.Faults;
        TimeSpan length = random.Around(TimeSpan.FromSeconds(2));
        (string, string)[] inboundLinks =
        [
            .. cluster.Nodes.Where(other => other != node).Select(other => (other.Name, node.Name)),
        ];
        if (random.Chance(400))
        {
            lifecycle.End(node, isPowerLost: random.Chance(500), length);
        }
        else
        {
            // The node can send but not receive, so the next leader may commit this node's entries without its
            // knowledge.
            log.Trace(node.Name, $"can't receive from any node for {length.TotalMilliseconds} ms");
            networkFaults.Cut([.. inboundLinks], length);
        }

        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(length * 0.7);
            foreach (SimulatedNode other in cluster.Nodes.Where(other => other != node && other.Running is not null))
            {
                GraftNode running = other.Running!;
                other.Process!.Start(() => admin.TakeSnapshotAsync(other, running));
            }

            await loop.DelayAsync((length * 0.3) + random.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(400)));
            if (!phase.IsCalm && node is { State: not NodeState.Down, IsRetired: false } && random.Chance(500))
            {
                lifecycle.End(node, isPowerLost: random.Chance(700), random.Around(TimeSpan.FromMilliseconds(500)));
            }
        });
    }

    // Isolates several leaders in a row. Each isolated leader's uncommitted entries conflict with those that the next
    // leader appends at the same indexes.
    internal void Topple()
    {
        SeededRandom random = streams.Faults;
        int left = random.Next(1, 4);
        TimeSpan end = loop.Elapsed + TimeSpan.FromSeconds(10);
        loop.Root.Start(async () =>
        {
            SimulatedNode? last = null;
            while (left > 0 && !phase.IsCalm && loop.Elapsed < end)
            {
                if (cluster.Nodes.FirstOrDefault(node => node != last && node.IsLeader) is { } leader)
                {
                    // Isolate half of the leaders within 20 ms, so that they may not have committed anything yet.
                    await loop.DelayAsync(
                        random.Next(
                            TimeSpan.Zero,
                            random.Chance(500) ? TimeSpan.FromMilliseconds(20) : options.ElectionTimeout * 2
                        )
                    );
                    TimeSpan length = random.Next(options.ElectionTimeout, options.ElectionTimeout * 6);
                    networkFaults.Isolate(leader, length);
                    if (random.Chance(300))
                    {
                        // The leader's entries are then still being written to disk when they must be replaced.
                        diskFaults.StallDisk(leader, length + random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(1)));
                    }

                    (last, left) = (leader, left - 1);
                }

                await loop.DelayAsync(TimeSpan.FromMilliseconds(3));
            }
        });
    }

    // Transfers leadership, sometimes several times in a row.
    internal void Transfer(SimulatedNode node, GraftNode leader)
    {
        node.Process!.Start(() => admin.TransferAsync(node, leader));
        SeededRandom random = streams.Faults.Fork();
        if (!random.Chance(400))
        {
            return;
        }

        HideSuccessor(node, leader, random);
        loop.Root.Start(async () =>
        {
            // Few attempts complete within the lease, because the successor must already have the whole log.
            for (int i = 0; i < 8; i++)
            {
                await loop.DelayAsync(options.ElectionTimeout * 2);
                if (!phase.IsCalm && cluster.Leading is { Running: { } running } next)
                {
                    next.Process!.Start(() => admin.TransferAsync(next, running));
                    HideSuccessor(next, running, random);
                }
            }
        });
    }

    // The old leader hears nothing of its successor, and keeps receiving lease reads.
    private void HideSuccessor(SimulatedNode node, GraftNode leader, SeededRandom random)
    {
        SimulatedProcess process = node.Process!;
        TimeSpan length = options.ElectionTimeout;
        SimulatedNode[] others = [.. cluster.Nodes.Where(other => other != node)];
        log.Trace(node.Name, $"can't receive from any node for {length.TotalMilliseconds} ms");
        networkFaults.Cut([.. others.Select(other => (other.Name, node.Name))], length);
        process.Start(async () =>
        {
            for (int i = 0; i < 32 && !phase.AreCallersDone && node.Running == leader; i++)
            {
                // A read is stale only if the successor has acknowledged a write before the lease ends.
                if (Array.Find(others, static other => other.IsLeader) is { Running: { } running } successor)
                {
                    requests.StartWrite(successor.Process!, running, length, random);
                }

                process.Start(() =>
                    requests.ReadAsync(process, length, ReadConsistency.Lease, random, async query =>
                        await leader.Group().QueryAsync(query, ReadConsistency.Lease, length, CancellationToken.None)
                    )
                );
                await Task.Delay(length / 64, process.Time, CancellationToken.None);
            }
        });
    }

    // Disrupts the leader during a write. Random faults rarely hit the window between a write and the response.
    internal void DisturbWrite(SeededRandom random) => loop.Root.Start(() => DisturbWriteAsync(random));

    private async Task DisturbWriteAsync(SeededRandom random)
    {
        await loop.DelayAsync(
            random.Next(TimeSpan.Zero, (options.Network.LatencyMax * 4) + TimeSpan.FromMilliseconds(2))
        );
        if (phase.IsCalm || cluster.Leading is not { Running: { } running } leader)
        {
            return;
        }

        streams.Faults = random;
        switch (random.Next(0, 3))
        {
            case 0:
                leader.Process!.Start(() => admin.TransferAsync(leader, running));
                break;
            case 1:
                networkFaults.Isolate(leader, random.Around(TimeSpan.FromSeconds(1)));
                break;
            default:
                lifecycle.End(leader, isPowerLost: random.Chance(500), random.Around(TimeSpan.FromMilliseconds(500)));
                break;
        }

        log.CountFault("WriteDisturbed");
    }
}
