using Graft.Client;

namespace Graft.Simulation.Nodes;

/// <summary>Checks that the clients of a healed cluster can resolve their writes and make new ones.</summary>
internal sealed class ClientChecks(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RandomStreams streams,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    SimulatedClients clients,
    CheckedRequests requests
)
{
    /// <summary>Whether any of the nodes that the clients were configured with remains.</summary>
    private bool IsAnySeedLeft => cluster.Members.Any(node => clients.IsSeed(node));

    /// <summary>
    /// Resolves all writes with an unknown outcome. A write can't be resolved if its session has expired or the log was
    /// compacted.
    /// </summary>
    internal async Task SettleAllAsync()
    {
        for (int i = 0; i < ClusterWaiter.SettleAttempts && requests.Unsettled.Count > 0; i++)
        {
            foreach (IndeterminateWrite unsettled in requests.Unsettled.ToArray())
            {
                // A client that knows none of the remaining nodes can't reach the cluster, but any node can resolve the
                // write by ID.
                SimulatedProcess? client = i > 0 && !IsAnySeedLeft ? null : unsettled.Client;
                SimulatedProcess process = client
                    ?? cluster.Members.First(static node => node.Kind != MemberKind.Witness).Process!;
                process.Start(() => requests.SettleAsync(process, unsettled, TimeSpan.FromSeconds(10)));
            }

            await loop.DelayAsync(TimeSpan.FromMilliseconds(1));
            await waiter.UntilCallsCompleteAsync();
        }

        foreach (IndeterminateWrite unsettled in requests.Unsettled)
        {
            bool canBeLost = unsettled.Write.Session == 0 || options.SessionLifetime < TimeSpan.FromMinutes(1);
            loop.Require(
                canBeLost,
                $"an unknown outcome must be resolvable: the last response for {unsettled.Command} "
                    + $"({unsettled.Write}) was: {unsettled.LastResponse}"
            );
        }
    }

    internal async Task WriteLastAsync()
    {
        foreach ((GraftClient client, SimulatedProcess process) in clients.All.ToArray())
        {
            bool isDone = await WriteLastAsync(client, process);
            if (!isDone && !IsAnySeedLeft)
            {
                // All of the client's seed nodes were removed, possibly before the client learned of their
                // replacements. Reconfigure the client, as an operator would.
                (GraftClient newClient, SimulatedProcess newProcess) = clients.AddClient([
                    .. cluster.Members.Select(static node => node.Address),
                ]);
                isDone = await WriteLastAsync(newClient, newProcess);
            }

            loop.Require(isDone, $"a healed cluster must accept writes: the write from {process.Name} failed");
        }
    }

    internal async Task<bool> WriteLastAsync(GraftClient client, SimulatedProcess process)
    {
        long before = history.Acknowledged;
        var timeout = TimeSpan.FromSeconds(10);
        process.Start(() =>
            requests.WriteAsync(
                process,
                timeout,
                async command => await client.WriteAsync(Acceptable(command), timeout, CancellationToken.None),
                null,
                streams.Acts
            )
        );
        await loop.DelayAsync(TimeSpan.FromMilliseconds(1));
        await waiter.UntilCallsCompleteAsync();
        return history.Acknowledged > before;

        ReadOnlyMemory<byte> Acceptable(string name)
        {
            ReadOnlyMemory<byte> command = requests.Fill(name, streams.Acts);
            return settings.Subject?.Pages?.IsSwitch(Subject.CommandIn(command)) == true ? Acceptable(name) : command;
        }
    }
}
