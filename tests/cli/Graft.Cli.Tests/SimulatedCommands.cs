using Graft.Client;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Runs commands against a <see cref="MemoryCluster"/>, on its network and in its virtual time.</summary>
internal static class SimulatedCommands
{
    /// <summary>The host from which the commands connect.</summary>
    internal const string Host = "cli";

    internal static TestTerminal NewTerminal(this MemoryCluster cluster)
    {
        var seams = new ClientSeams
        {
            Network = cluster.Network.At(Host),
            Time = cluster.World.Time,
            Seed = 1,
        };
        return new TestTerminal
        {
            Time = seams.Time,
            Simulated = new SimulatedNetwork(seams, static () => new NoHttp()),
        };
    }

    /// <summary>Waits until no membership change is in progress and the leader's view meets a condition.</summary>
    internal static async Task UntilAsync(this MemoryCluster cluster, GraftGroup group, Predicate<MembersView> isDone)
    {
        while (
            await group.Roster.ListAsync(TimeSpan.FromMinutes(1), CancellationToken.None) is var view
            && (view.IsChanging || !isDone(view))
        )
        {
            await cluster.World.DelayAsync(TimeSpan.FromMilliseconds(10));
        }
    }

    // An embedded node serves no HTTP. MemberAddTests covers that with real sockets.
    private sealed class NoHttp : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) => throw new HttpRequestException(HttpRequestError.ResponseEnded);
    }
}
