namespace Graft.Simulation.Nodes;

/// <summary>Stops all clients and nodes gracefully, and checks their connections and disks.</summary>
internal sealed class ShutdownScenario(
    WorldLoop loop,
    SimulatedNetwork network,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    AdminRequests admin,
    SimulatedClients clients,
    StorageChecks storageChecks
)
{
    internal async Task PlayAsync()
    {
        await StopAllAsync();
        storageChecks.CompareDisks();
    }

    private async Task StopAllAsync()
    {
        await clients.CloseAllAsync();

        // Wait for the cluster to settle, so that all snapshots are of the same entry.
        await loop.DelayAsync(TimeSpan.FromSeconds(1));
        foreach (SimulatedNode node in cluster.Members)
        {
            bool isDone = false;
            node.Process!.Start(async () =>
            {
                await admin.TakeSnapshotAsync(node, node.Running!);
                isDone = true;
            });
            await waiter.UntilAsync(() => isDone || node.Running is null, $"{node.Name} must take its final snapshot");
        }

        foreach (SimulatedNode node in cluster.Members.ToArray())
        {
            // A node that read its whole log for the snapshot may have found corruption, and may now be restarting.
            await waiter.UntilAsync(
                () => node.Running is not null,
                $"{node.Name} must be running before the final shutdown"
            );
            var stopped = new TaskCompletionSource();
            node.Process!.Start(() => lifecycle.StopAsync(node, stopped.SetResult));
            await stopped.Task;
        }

        await loop.DelayAsync(TimeSpan.FromSeconds(1));
        loop.Require(
            network.OpenConnections == 0,
            $"stopped nodes and clients must close their connections: {network.OpenConnections} are still open"
        );
    }
}
