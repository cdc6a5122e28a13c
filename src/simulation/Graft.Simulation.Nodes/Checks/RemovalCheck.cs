using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>Checks that nodes remember their removal from the cluster.</summary>
internal sealed class RemovalCheck(WorldLoop loop, RunLog log)
{
    // The names of the nodes that were notified of their removal and have had time to record it.
    private readonly SortedSet<string> _notified = new(StringComparer.Ordinal);

    // A node that has recorded its removal must remember the removal after a restart, even if no other node is
    // reachable.
    internal async Task CheckRemovalAsync(SimulatedNode node, GraftNode started)
    {
        bool isDiskHealthy = !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0;
        if (_notified.Contains(node.Name) && isDiskHealthy)
        {
            loop.Require(
                started.Origin == NodeOrigin.Removed,
                "a node that was notified of its removal must remember the removal after a restart: "
                    + $"{node.Name} started as {started.Origin}"
            );
        }

        await started.Removed;
        bool isFull = node.Disk.QuotaBytes is not null;
        log.Mark(
            started.Origin == NodeOrigin.Removed && !_notified.Contains(node.Name)
                ? NodeMark.RemovalLearned
                : NodeMark.RemovalTold
        );
        await Task.Delay(TimeSpan.FromSeconds(2), node.Process!.Time, CancellationToken.None);
        bool isRecorded = !isFull && node.Disk.QuotaBytes is null;
        while (node.Node == started)
        {
            // A configuration that includes the node again overrides its recorded removal.
            if (isRecorded && (await started.StatusAsync()).Groups[0].Removed is not null)
            {
                _notified.Add(node.Name);
            }
            else
            {
                _notified.Remove(node.Name);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(200), node.Process!.Time, CancellationToken.None);
        }
    }
}
