using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>Scenarios that random faults rarely produce. They are selected like any other fault.</content>
/// </summary>
public sealed partial class NodeWorld
{
    private async Task TakeSnapshotAsync(SimulatedNode node, GraftNode running)
    {
        Trace(node.Name, "is asked to take a snapshot");
        try
        {
            Trace(node.Name, $"took a snapshot up to {await running.Group().TakeSnapshotAsync()}");
        }
#pragma warning disable CA1031 // Errors such as a full disk only fail this request.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Trace(node.Name, $"snapshot failed: {exception.Message}");
        }
    }

    // Makes a node fall behind the other nodes' compacted logs. On return, the node must install a snapshot while
    // replaying its own log and serving calls, and may crash meanwhile.
    private void Overtake(SimulatedNode node)
    {
        SeededRandom random = _faults;
        TimeSpan length = Around(random, TimeSpan.FromSeconds(2));
        (string, string)[] inboundLinks =
        [
            .. _nodes.Where(other => other != node).Select(other => (other.Name, node.Name)),
        ];
        if (random.Chance(400))
        {
            End(node, isPowerLost: random.Chance(500), length);
        }
        else
        {
            // The node can send but not receive, so the next leader may commit this node's entries without its
            // knowledge.
            Trace(node.Name, $"can't receive from any node for {length.TotalMilliseconds} ms");
            Cut([.. inboundLinks], length);
        }

        _loop.Root.Start(async () =>
        {
            await DelayAsync(length * 0.7);
            foreach (SimulatedNode other in _nodes.Where(other => other != node && other.Running is not null))
            {
                GraftNode running = other.Running!;
                other.Process!.Start(() => TakeSnapshotAsync(other, running));
            }

            await DelayAsync((length * 0.3) + random.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(400)));
            if (!_isCalm && node is { State: not NodeState.Down, IsRetired: false } && random.Chance(500))
            {
                End(node, isPowerLost: random.Chance(700), Around(random, TimeSpan.FromMilliseconds(500)));
            }
        });
    }

    // Isolates several leaders in a row. Each isolated leader's uncommitted entries conflict with those that the next
    // leader appends at the same indexes.
    private void Topple()
    {
        SeededRandom random = _faults;
        int left = random.Next(1, 4);
        TimeSpan end = _loop.Elapsed + TimeSpan.FromSeconds(10);
        _loop.Root.Start(async () =>
        {
            SimulatedNode? last = null;
            while (left > 0 && !_isCalm && _loop.Elapsed < end)
            {
                if (_nodes.Find(node => node != last && Leads(node)) is { } leader)
                {
                    // Isolate half of the leaders within 20 ms, so that they may not have committed anything yet.
                    await DelayAsync(
                        random.Next(
                            TimeSpan.Zero,
                            random.Chance(500) ? TimeSpan.FromMilliseconds(20) : _options.ElectionTimeout * 2
                        )
                    );
                    TimeSpan length = random.Next(_options.ElectionTimeout, _options.ElectionTimeout * 6);
                    Isolate(leader, length);
                    if (random.Chance(300))
                    {
                        // The leader's entries are then still being written to disk when they must be replaced.
                        StallDisk(leader, length + random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(1)));
                    }

                    (last, left) = (leader, left - 1);
                }

                await DelayAsync(TimeSpan.FromMilliseconds(3));
            }
        });
    }

    // Replaces the membership while some nodes are down. When they return, almost none of the members that they knew
    // remain.
    private void TurnOver()
    {
        SeededRandom random = _faults;
        List<SimulatedNode> old = [.. _nodes.Where(static node => node is { IsRetired: false, Id: not null })];
        int away = random.Next(1, Math.Max(1, (old.Count - 1) / 2));
        TimeSpan length = random.Next(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));
        foreach (
            SimulatedNode node in old.Where(static node => node.State != NodeState.Down)
                .OrderBy(_ => random.Next(0, 1000))
                .Take(away)
                .ToArray()
        )
        {
            End(node, isPowerLost: random.Chance(500), length);
        }

        SimulatedNode[] incoming = [Join(MemberKind.Voter), Join(MemberKind.Voter)];
        _loop.Root.Start(async () =>
        {
            MembershipChange change = old.Aggregate(MembershipChange.None, static (all, node) =>
                all.Remove(node.Id!.Value)
            );
            for (int i = 0; i < 6 && !_isCalm; i++)
            {
                await DelayAsync(TimeSpan.FromSeconds(1));
                if (
                    Array.Find(incoming, static node => node.Running is not null) is { Running: { } running } at
                    && Array.TrueForAll(incoming, static node => node.Running is not null)
                )
                {
                    var request = new MembersRequest(change) { StopRemoved = random.Chance(300) };
                    at.Process!.Start(() => ChangeMembersAsync(at, running, old[0], request));
                    await DelayAsync(TimeSpan.FromSeconds(2));
                }
            }
        });
    }
}
