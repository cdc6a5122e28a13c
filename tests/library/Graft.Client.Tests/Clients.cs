using System.Text;
using Graft.Tests;

namespace Graft.Client.Tests;

/// <summary>Helpers for clients in a simulated cluster.</summary>
internal static class Clients
{
    internal static GraftClient Client(
        this MemoryCluster world,
        string host,
        Func<ClientOptions, ClientOptions> change,
        params string[] seeds
    ) => world.Client(host, (ulong)host[^1], change, seeds);

    /// <param name="world">The simulated cluster.</param>
    /// <param name="host">The host that the client connects from.</param>
    /// <param name="chance">
    /// The random seed. Must be unique, or two clients would give their first writes the same id.
    /// </param>
    /// <param name="change">Overrides the default options.</param>
    /// <param name="seeds">The nodes to contact first.</param>
    internal static GraftClient Client(
        this MemoryCluster world,
        string host,
        ulong chance,
        Func<ClientOptions, ClientOptions> change,
        params string[] seeds
    )
    {
        var options = new ClientOptions { Seeds = [.. seeds.Select(MemoryCluster.At)] };
        var seams = new ClientSeams
        {
            Network = world.Network.At(host),
            Time = world.World.Time,
            Seed = chance,
        };
        return new GraftClient(change(options), seams);
    }

    internal static GraftClient Client(this MemoryCluster world, params string[] seeds) =>
        world.Client("client", static options => options, seeds);

    internal static async Task<string> SayAsync(this GraftClient client, string command, TimeSpan timeout = default)
    {
        WriteResult result = await client.WriteAsync(Encoding.UTF8.GetBytes(command), timeout, CancellationToken.None);
        return Encoding.UTF8.GetString(result.Answer.Span);
    }

    internal static async Task<string> AskAsync(
        this GraftClient client,
        ReadConsistency consistency = default,
        TimeSpan timeout = default
    )
    {
        QueryResult result = await client.QueryAsync(default, consistency, timeout, CancellationToken.None);
        return Encoding.UTF8.GetString(result.Answer.Span);
    }

    internal static string NameOfLeader(this MemoryCluster world) =>
        world.Nodes.Single(pair => pair.Value.Group().IsLeader).Key;

    /// <summary>Returns how often the leader's state machine has applied a command.</summary>
    internal static int TimesApplied(this MemoryCluster world, string command) =>
        world.Machines[world.NameOfLeader()].Applied.Count(applied => applied == command);

    internal static void CutOff(this MemoryCluster world, string host)
    {
        foreach (string node in world.Nodes.Keys)
        {
            world.Network.Cut(host, node);
        }
    }

    internal static void HealAll(this MemoryCluster world, string host)
    {
        foreach (string node in world.Nodes.Keys)
        {
            world.Network.Heal(host, node);
        }
    }

    /// <summary>Waits until there is a leader with a quorum.</summary>
    internal static async Task SettleAsync(this MemoryCluster world)
    {
        await world.World.UntilAsync(
            () => world.Nodes.Values.Count(node => node.Group().IsLeader) == 1,
            "one node leads"
        );
        await MemoryCluster.ReadAsync(world.Nodes.Values.First());
    }
}
