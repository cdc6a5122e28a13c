namespace Graft.Simulation.Nodes;

/// <summary>Starts the initial members, and writes the setup commands of the state machine under test.</summary>
internal sealed class ClusterBootstrap(
    NodeWorldOptions options,
    NodeRunSettings settings,
    RandomStreams streams,
    CommandHistory history,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    CheckedRequests requests
)
{
    internal async Task RunAsync()
    {
        for (int i = 1; i <= options.Nodes; i++)
        {
            SimulatedNode node = lifecycle.NewNode(MemberKind.Voter);
            lifecycle.Start(node);
            await waiter.UntilAsync(() => node.Running is not null, $"{node.Name} must start");
        }

        await waiter.UntilLeaderAsync();
        foreach (ReadOnlyMemory<byte> command in settings.Subject?.Opening ?? [])
        {
            // Leadership may have changed since the last command.
            await waiter.UntilLeaderAsync();
            await WriteSetupAsync(command);
        }
    }

    private async Task WriteSetupAsync(ReadOnlyMemory<byte> command)
    {
        SimulatedNode leader = cluster.Nodes.FirstOrDefault(static node => node.Running!.Group().IsElected)!;
        var timeout = TimeSpan.FromSeconds(10);
        long before = history.Acknowledged;
        leader.Process!.Start(() =>
            requests.WriteAsync(
                leader.Process,
                timeout,
                async name =>
                    await leader
                        .Running!.Group()
                        .WriteAsync(
                            Subject.Name(name, command),
                            new WriteOptions { Timeout = timeout },
                            CancellationToken.None
                        ),
                null,
                streams.Acts
            )
        );
        await waiter.UntilAsync(() => history.Acknowledged > before, "a setup command must be acknowledged");
    }
}
