namespace Graft.Guide.Tests;

static class Events
{
    public static async Task WatchAsync(HostedNode host, CancellationToken stop)
    {
        GraftNode node = await host.StartedAsync(stop);
        await foreach (NodeEvent change in node.WatchAsync(stop))
        {
            switch (change)
            {
                case LeaderChangedEvent { Leader: { } leader } elected:
                    Console.WriteLine($"{leader} leads {elected.Group}");
                    break;
                case PeerUnreachableEvent lost:
                    Console.WriteLine($"Can't reach {lost.Peer}: {lost.Reason}");
                    break;
                case EventsDroppedEvent:
                    Console.WriteLine((await node.StatusAsync()).Explain());
                    break;
            }
        }
    }

    public static void Prefer(NodeOptions options, string region)
    {
        options.LeaderPriority = region == "frankfurt" ? 10 : 0;
    }
}
