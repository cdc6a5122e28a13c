using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>Checks that removed nodes learn of their removal, and shuts them down.</summary>
internal sealed class MemberRetirement(
    WorldLoop loop,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter,
    NodeLifecycle lifecycle,
    SimulatedClients clients,
    CheckedRequests requests
)
{
    /// <summary>Waits until removed nodes learn of their removal, then shuts them down.</summary>
    internal async Task RetireRemovedAsync()
    {
        // A change that was in progress when the faults stopped may complete later.
        await loop.DelayAsync(TimeSpan.FromSeconds(8));
        MembersView? view = null;
        await waiter.UntilAsync(() => cluster.Leading is not null, "a leader must be elected");
        for (int i = 0; i < 100 && view is null or { IsChanging: true }; i++)
        {
            view = cluster.Leading is { } leader
                ? await leader.InvokeAsync(static running => ListAsync(running))
                : null;
            await loop.DelayAsync(TimeSpan.FromMilliseconds(200));
        }

        loop.Require(
            view is { IsChanging: false },
            $"a membership change must complete: {view?.Membership} ({waiter.Describe()})"
        );
        SimulatedNode[] removed =
        [
            .. cluster.Members.Where(node => node.Id is { } id && !view!.Membership.Contains(id)),
        ];
        foreach (SimulatedNode node in removed.Where(node => IsCutOff(node, view!.Membership)).ToArray())
        {
            await ShowClusterAsync(node);
        }

        foreach (SimulatedNode node in removed)
        {
            await waiter.UntilAsync(
                () => node.Running is not { } running || running.Removed.IsCompleted,
                $"{node.Name} must learn that it was removed from {view!.Membership}"
            );
        }

        SimulatedNode? misled = cluster.Members.FirstOrDefault(node =>
            !removed.Contains(node) && node.Running is { Removed.IsCompleted: true }
        );
        loop.Require(
            misled is null,
            $"a current member must not be notified of its removal: {misled?.Name} was notified, but belongs to "
                + $"{view!.Membership}"
        );
        if (removed.Length > 0 && cluster.Members.Any(node => !removed.Contains(node) && clients.IsSeed(node)))
        {
            // The removed nodes are still up, and can mislead clients that keep contacting them.
            requests.ForgetServed();
            await waiter.UntilAsync(
                () => clients.All.All(client => requests.WasServed(client.Process)),
                "every client's writes must reach the remaining members"
            );
        }

        foreach (SimulatedNode node in removed)
        {
            lifecycle.Retire(node, "was removed");
        }
    }

    // Whether a running node knows no current member, directly or transitively. Such a node can't learn that it was
    // removed.
    private bool IsCutOff(SimulatedNode node, Membership members)
    {
        List<SimulatedNode> found = [node];
        for (int i = 0; i < found.Count; i++)
        {
            found.AddRange(cluster.Members.Where(other => !found.Contains(other) && Knows(found[i], other)).ToArray());
        }

        return node.Running is { Removed.IsCompleted: false }
            && !found.Exists(other => other.Id is { } id && members.Contains(id));
    }

    private static bool Knows(SimulatedNode node, SimulatedNode other) =>
        node.Join.Contains(other.Address)
        || (other.Id is { } id && node.Running is { } running && running.Group().Members.Contains(id));

    /// <summary>Restarts a node with the addresses of the remaining members, as an operator would.</summary>
    private async Task ShowClusterAsync(SimulatedNode node)
    {
        log.Trace(node.Name, "knows none of the remaining members, and restarts with their addresses");
        log.Mark(NodeMark.ClusterShown);
        cluster.UpdateJoinAddresses(node);
        int incarnation = node.StartCount;
        node.Process!.Start(() => lifecycle.StopAsync(node, () => lifecycle.StartAgain(node, incarnation)));
        await waiter.UntilAsync(
            () => node.StartCount > incarnation && node.Running is not null,
            $"{node.Name} must restart"
        );
    }

    private static async Task<MembersView?> ListAsync(GraftNode running)
    {
        try
        {
            return await running.Group().Roster.ListAsync(TimeSpan.FromSeconds(5), CancellationToken.None);
        }
        catch (RejectedException)
        {
            return null;
        }
    }
}
