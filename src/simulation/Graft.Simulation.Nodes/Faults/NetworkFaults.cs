namespace Graft.Simulation.Nodes;

/// <summary>Partitions, delays and broken connections between nodes and clients.</summary>
internal sealed class NetworkFaults(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster
)
{
    internal string PickHost()
    {
        int drawn = streams.Faults.Next(0, cluster.Nodes.Count + options.Clients - 1);
        return drawn < cluster.Nodes.Count
            ? cluster.Nodes[drawn].Name
            : SimulatedClients.ClientName(drawn - cluster.Nodes.Count);
    }

    internal void CutFor(string a, string b, bool isBothWays)
    {
        if (a == b)
        {
            return;
        }

        bool isOutbound = isBothWays || streams.Faults.Chance(500);
        TimeSpan length = streams.Faults.Around(TimeSpan.FromSeconds(1));
        log.Trace(
            a,
            $"{(isBothWays ? "is partitioned from" : isOutbound ? "can't send to" : "can't receive from")} {b} for "
                + $"{length.TotalMilliseconds} ms"
        );
        List<(string, string)> links = [];
        if (isOutbound)
        {
            links.Add((a, b));
        }

        if (isBothWays || !isOutbound)
        {
            links.Add((b, a));
        }

        Cut(links, length);
    }

    internal void Isolate(SimulatedNode node, TimeSpan length)
    {
        log.Trace(node.Name, $"is isolated for {length.TotalMilliseconds} ms");
        List<(string, string)> links = [];
        foreach (SimulatedNode other in cluster.Nodes.Where(other => other != node))
        {
            links.Add((node.Name, other.Name));
            links.Add((other.Name, node.Name));
        }

        Cut(links, length);
    }

    internal void Cut(List<(string From, string Target)> links, TimeSpan length)
    {
        foreach ((string from, string target) in links)
        {
            network.Cut(from, target);
        }

        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(length);
            foreach ((string from, string target) in links)
            {
                network.Heal(from, target);
            }
        });
    }

    internal void Clog(string from, string target, TimeSpan length)
    {
        log.Trace(from, $"traffic to {target} is held back for {length.TotalMilliseconds} ms");
        network.Clog(from, target, length);
    }

    internal void CutClient()
    {
        string client = SimulatedClients.ClientName(streams.Faults.Next(0, options.Clients - 1));
        TimeSpan length = streams.Faults.Next(
            TimeSpan.Zero,
            TimeSpan.FromTicks(Math.Min(options.SessionLifetime.Ticks * 2, TimeSpan.FromSeconds(10).Ticks))
        );
        bool canSend = streams.Faults.Chance(400);
        log.Trace(
            client,
            $"{(canSend ? "can't receive from any node" : "is partitioned from all nodes")} for "
                + $"{length.TotalMilliseconds} ms"
        );
        Cut(
            [
                .. cluster.Nodes.SelectMany(node =>
                    canSend
                        ? new (string, string)[] { (node.Name, client) }
                        : [(node.Name, client), (client, node.Name)]
                ),
            ],
            length
        );
    }

    internal void Reset(SimulatedNode node)
    {
        string other = PickHost();
        log.Trace(node.Name, $"connections to {other} are reset");
        network.Reset(node.Name, other);
    }

    internal void LeaveHalfOpen(SimulatedNode node)
    {
        string unaware = PickHost();
        log.Trace(node.Name, $"silently drops its connections to {unaware}, leaving them half-open");
        network.Forget(node.Name, unaware);
    }

    internal void ClogRandomLink(SimulatedNode node)
    {
        (string from, string target) = streams.Faults.Chance(500) ? (node.Name, PickHost()) : (PickHost(), node.Name);
        Clog(from, target, streams.Faults.Around(TimeSpan.FromSeconds(1)));
    }

    internal void HealAll() => network.HealAll();
}
