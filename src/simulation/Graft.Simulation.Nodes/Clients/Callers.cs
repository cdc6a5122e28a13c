using Graft.Client;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Generates the random calls of clients, and of applications that embed a node.</summary>
internal sealed class Callers(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    CommandHistory history,
    SimulatedCluster cluster,
    CallTracker calls,
    SimulatedClients clients,
    CheckedRequests requests,
    MultiStepCalls multiStep
)
{
    internal void StartCallers()
    {
        clients.Seeds = [.. cluster.Nodes.Select(static node => node.Address)];
        for (int i = 0; i < options.Clients; i++)
        {
            (GraftClient client, SimulatedProcess process) = clients.AddClient(clients.Seeds);
            process.Start(() => CallAsync(client, process, streams.Acts.Fork()));
        }

        StartEmbedded();
        loop.Root.Start(ReadFromNewLeadersAsync);
    }

    /// <summary>Restarts calls from these clients in a run's last phase.</summary>
    internal void CallAgain(IEnumerable<(GraftClient Client, SimulatedProcess Process)> chosen)
    {
        phase.AreCallersDone = false;
        foreach ((GraftClient client, SimulatedProcess process) in chosen)
        {
            process.Start(() => CallAsync(client, process, streams.Losses.Fork()));
        }
    }

    internal void StartEmbedded() => loop.Root.Start(EmbedAsync);

    private async Task CallAsync(GraftClient client, SimulatedProcess process, SeededRandom random)
    {
        while (!phase.AreCallersDone)
        {
            // Occasionally stay idle for longer than the session lifetime.
            bool isQuiet = options.SessionLifetime < TimeSpan.FromMinutes(1) && random.Chance(5);
            await Task.Delay(
                isQuiet ? random.Next(TimeSpan.Zero, options.SessionLifetime * 2) : random.Around(options.CallPause),
                process.Time,
                CancellationToken.None
            );
            if (phase.AreCallersDone || calls.CountOpen(process) >= options.OutstandingMax)
            {
                continue;
            }

            if (settings.Subject?.Converse is not null && random.Chance(MultiStepCalls.DialogueShare))
            {
                SeededRandom clientRandom = random.Fork();
                process.Start(() =>
                    multiStep.ConverseAsync(
                        process,
                        clientRandom,
                        async (query, consistency, callTimeout) =>
                            await client.QueryAsync(query, consistency, callTimeout, CancellationToken.None),
                        async (command, callTimeout) =>
                            await client.WriteAsync(command, callTimeout, CancellationToken.None),
                        async (write, callTimeout) =>
                            await client.ResolveAsync(write, callTimeout, CancellationToken.None)
                    )
                );
                continue;
            }

            TimeSpan timeout = random.Next(
                TimeSpan.FromMilliseconds(5),
                random.Chance(500) ? TimeSpan.FromMilliseconds(400) : TimeSpan.FromSeconds(8)
            );
            int drawn = random.Next(0, 99);
            if (drawn < 60)
            {
                process.Start(() =>
                    requests.WriteAsync(
                        process,
                        timeout,
                        async command =>
                            await client.WriteAsync(requests.Fill(command, random), timeout, CancellationToken.None),
                        async (write, callTimeout) =>
                            await client.ResolveAsync(write, callTimeout, CancellationToken.None),
                        random
                    )
                );
            }
            else
            {
                ReadConsistency consistency = DrawConsistency(random);
                process.Start(() =>
                    requests.ReadAsync(process, timeout, consistency, random, async query =>
                        await client.QueryAsync(query, consistency, timeout, CancellationToken.None)
                    )
                );
            }
        }
    }

    // Simulates applications that call their embedded node directly.
    private async Task EmbedAsync()
    {
        SeededRandom random = streams.Acts.Fork();
        while (!phase.AreCallersDone)
        {
            await loop.DelayAsync(random.Around(options.CallPause));
            SimulatedNode node = cluster.Nodes[random.Next(0, cluster.Nodes.Count - 1)];
            if (
                phase.AreCallersDone
                || node.Running is not { } running
                || calls.CountOpen(node.Process!) >= options.OutstandingMax
            )
            {
                continue;
            }

            SimulatedProcess process = node.Process!;
            TimeSpan timeout = random.Next(
                TimeSpan.FromMilliseconds(5),
                random.Chance(500) ? TimeSpan.FromMilliseconds(400) : TimeSpan.FromSeconds(8)
            );
            SeededRandom callRandom = random.Fork();
            if (settings.Subject?.Converse is not null && random.Chance(MultiStepCalls.DialogueShare))
            {
                process.Start(() =>
                    multiStep.ConverseAsync(
                        process,
                        callRandom,
                        async (query, consistency, callTimeout) =>
                            await running.Group().QueryAsync(query, consistency, callTimeout, CancellationToken.None),
                        async (command, callTimeout) =>
                            await running
                                .Group()
                                .WriteAsync(
                                    command,
                                    new WriteOptions { Timeout = callTimeout },
                                    CancellationToken.None
                                ),
                        resolve: null
                    )
                );
                continue;
            }

            if (random.Chance(500))
            {
                requests.StartWrite(process, running, timeout, callRandom);
            }
            else
            {
                ReadConsistency consistency = DrawConsistency(random);
                process.Start(async () =>
                {
                    // Repeat bounded reads back to back, like a client that polls a value.
                    for (
                        int i = 0;
                        i < (consistency.Kind == ReadConsistencyKind.Bounded ? 4 : 1) && !phase.AreCallersDone;
                        i++
                    )
                    {
                        await requests.ReadAsync(process, timeout, consistency, callRandom, async query =>
                            await running.Group().QueryAsync(query, consistency, timeout, CancellationToken.None)
                        );
                    }
                });
            }
        }
    }

    // Stale reads are most likely just after a leader is elected, and random calls rarely hit that window.
    private async Task ReadFromNewLeadersAsync()
    {
        SeededRandom random = streams.Acts.Fork();
        SimulatedProcess? last = null;
        while (!phase.AreCallersDone)
        {
            await loop.DelayAsync(random.Next(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(6)));
            if (
                cluster.Nodes.FirstOrDefault(node =>
                    node.Process != last && node.Running is { } running && running.Group().IsElected
                ) is
                { Node: { } leader, Process: { } process }
            )
            {
                last = process;
                var timeout = TimeSpan.FromSeconds(2);
                foreach (
                    ReadConsistency consistency in (ReadConsistency[])
                        [ReadConsistency.Lease, ReadConsistency.Linearizable]
                )
                {
                    process.Start(() =>
                        requests.ReadAsync(process, timeout, consistency, random, async query =>
                            await leader.Group().QueryAsync(query, consistency, timeout, CancellationToken.None)
                        )
                    );
                }
            }
        }
    }

    private ReadConsistency DrawConsistency(SeededRandom random) =>
        random.Next(0, 9) switch
        {
            < 4 => ReadConsistency.Linearizable,
            < 6 => ReadConsistency.Lease,
            // Mostly short bounds, because a node that mistakes stale state for fresh is only wrong by the delay of one
            // response.
            6 or 7 => ReadConsistency.Bounded(
                random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(2)) / (1 << random.Next(0, 8))
            ),
            8 => ReadConsistency.AtLeast(history.LastKnown),
            _ => ReadConsistency.Local,
        };
}
