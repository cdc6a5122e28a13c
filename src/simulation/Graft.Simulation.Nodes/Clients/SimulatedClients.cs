using System.Collections.Immutable;
using System.Globalization;
using Graft.Client;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>The clients of a run, each in its own process.</summary>
internal sealed class SimulatedClients(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    RandomStreams streams
)
{
    private readonly List<(GraftClient Client, SimulatedProcess Process)> _clients = [];

    internal IReadOnlyList<(GraftClient Client, SimulatedProcess Process)> All => _clients;

    /// <summary>The node addresses that the first clients were started with.</summary>
    internal ImmutableArray<NodeAddress> Seeds { get; set; } = [];

    internal static string ClientName(int number) => string.Create(CultureInfo.InvariantCulture, $"c{number + 1}");

    internal bool IsSeed(SimulatedNode node) => Seeds.Contains(node.Address);

    internal (GraftClient Client, SimulatedProcess Process) AddClient(ImmutableArray<NodeAddress> seeds)
    {
        var process = new SimulatedProcess(
            loop,
            ClientName(_clients.Count),
            (long)streams.Seeds.NextBelow(1UL << 50),
            options.DrawDrift(streams.Seeds)
        );
        var clientOptions = new ClientOptions { Seeds = seeds, SessionLifetime = options.SessionLifetime };
        var seams = new ClientSeams
        {
            Network = network.At(process.Name),
            Time = process.Time,
            Seed = streams.Seeds.NextUInt64(),
        };
        _clients.Add((new GraftClient(clientOptions, seams), process));
        return _clients[^1];
    }

    internal async Task CloseAllAsync()
    {
        foreach ((GraftClient client, SimulatedProcess process) in _clients)
        {
            var closed = new TaskCompletionSource();
            process.Start(async () =>
            {
                await client.DisposeAsync();
                closed.SetResult();
            });
            await closed.Task;
        }
    }
}
