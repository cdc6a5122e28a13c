using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Replaces nodes and recovers from quorum loss, as the manual describes. Runs one task at a time.</summary>
internal sealed class NamedOperator(DiskCluster cluster)
{
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    private readonly SeededRandom _random = cluster.Random.Fork();

    /// <summary>Repeats a call until it succeeds, and fails the seed if that takes too long.</summary>
    internal async Task RequireAsync(string invariant, DiskNode node, Func<DatabaseHost, Task> call)
    {
        TimeSpan deadline = cluster.Loop.Elapsed + Bound;
        Exception? failure;
        while (
            (failure = await cluster.CallAsync(node, _ => call(node.Host!))) is not null
            && cluster.Loop.Elapsed < deadline
        )
        {
            await cluster.DelayAsync(500);
        }

        if (failure is not null)
        {
            cluster.Loop.Fail($"invariant violated: {invariant}: {node.Name} {failure.Message}", null);
        }
    }

    internal async Task RequireRedundancyAsync()
    {
        foreach (DiskNode node in cluster.Nodes)
        {
            await RequireAsync("every node is ready, and votes in every database", node, CheckRedundancyAsync);
        }
    }

    /// <summary>Gives a node an empty disk, sometimes after removing it from the cluster.</summary>
    internal async Task ReplaceAsync(DiskNode node)
    {
        await RequireRedundancyAsync();
        if (_random.Chance(500))
        {
            var removal = new MembersRequest(MembershipChange.None.Remove(node.Host!.Node.Id));
            await RequireAsync("a removal covers all databases", DrawOther(node), host =>
                host.Node.ChangeMembersAsync(removal, CallTimeout, CancellationToken.None)
            );
            cluster.Record("removed", node.Name);
        }

        cluster.Kill(node, losesPower: false);
        await StartWipedAsync(node);
    }

    /// <summary>Recovers from a node that has missed the last seconds, and sometimes from a second one.</summary>
    /// <param name="lagging">The survivor that stops first.</param>
    /// <param name="wait">Waits for the moment at which that survivor stops.</param>
    /// <param name="planned">Gets the plan, and whether the survivors are a majority, while all nodes are down.</param>
    internal async Task RecoverAsync(DiskNode lagging, Func<Task> wait, Action<RecoveryPlan, bool> planned)
    {
        await RequireRedundancyAsync();
        await wait();
        cluster.Kill(lagging, losesPower: false);
        await cluster.DelayAsync(_random.Next(0, 4000));
        cluster.Nodes.ForEach(node => cluster.Kill(node, losesPower: false));
        DiskNode[] survivors = _random.Chance(500) ? [lagging] : [lagging, DrawOther(lagging)];
        RecoveryPlan plan = ClusterRecovery.Plan(survivors.Select(static node => node.Disk));
        plan.Apply(acceptsLoss: true);
        cluster.Record($"recovered from {survivors.Length}", string.Join(' ', survivors.Select(static n => n.Name)));
        planned(plan, survivors.Length > 1);
        Array.ForEach(survivors, cluster.Start);
        foreach (GroupId id in plan.LostGroups.Concat(plan.UnregisteredGroups))
        {
            await DropAsync("a database that a recovery has lost can be dropped", lagging, id, force: true);
            cluster.Record("dropped after a recovery", $"{id}");
        }

        foreach (DiskNode node in cluster.Nodes.Except(survivors))
        {
            await StartWipedAsync(node);
        }
    }

    internal Task DropAsync(string invariant, DiskNode node, GroupId id, bool force) =>
        RequireAsync(invariant, node, host =>
            host.Node.NamedGroups.IsDeleted(id)
                ? Task.CompletedTask
                : host.Lifecycle.DropAsync(id, force, CallTimeout, CancellationToken.None)
        );

    private DiskNode DrawOther(DiskNode node) =>
        cluster.Nodes.Where(each => each != node).ElementAt(_random.Next(0, cluster.Nodes.Count - 2));

    private Task StartWipedAsync(DiskNode node)
    {
        cluster.Record("wiped", node.Name);
        (node.Disk, node.WasWiped) = (new SimulatedDisk(_random.Fork()), true);
        cluster.Start(node);
        return RequireAsync("a wiped node joins", node, static _ => Task.CompletedTask);
    }

    private async Task CheckRedundancyAsync(DatabaseHost host)
    {
        await host.CatchUpAsync(CallTimeout, CancellationToken.None);
        NodeStatus status = await host.Node.StatusAsync();
        if (!status.IsReady)
        {
            throw new DatabaseException(DatabaseError.Unfinished, status.Explain());
        }

        foreach (GroupId id in host.Node.Runtime.ListKnownGroups().Prepend(GraftNode.DefaultGroup))
        {
            Membership? members = host.Node.Runtime.Find(id)?.View.Membership;
            if (
                members is not { IsJoint: false }
                || members.Members.Length != cluster.Nodes.Count
                || !cluster.Nodes.TrueForAll(each => each.Database is not null && members.IsVoter(each.Host!.Node.Id))
            )
            {
                throw new DatabaseException(DatabaseError.Unfinished, $"{id} has the members {members}");
            }
        }
    }
}
