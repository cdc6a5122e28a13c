using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Checks of leader priorities and state machine versions in a healed cluster.</summary>
internal sealed class RolloutChecks(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    RunLog log,
    SimulatedCluster cluster,
    ClusterWaiter waiter
)
{
    /// <summary>The event that a node logs when it has taken over because of its priority.</summary>
    private const string TookOver = "TookOver";

    /// <summary>The mark for a requested transfer away from the preferred node.</summary>
    private const string PriorityPaused = "PriorityPaused";

    internal async Task CheckRolloutsAsync()
    {
        if (options.Rollouts.HasVersions)
        {
            SimulatedNode[] replicas = [.. cluster.Members.Where(static node => node.Kind != MemberKind.Witness)];
            await waiter.UntilAsync(
                () =>
                    Array.TrueForAll(replicas, node =>
                        node.Running?.Group().ActiveVersion >= replicas.Min(options.Rollouts.VersionOf)
                    ) || HasAbsentMember(),
                "all nodes must activate the version that every member supports"
            );
        }

        if (!options.Rollouts.HasPriorities)
        {
            return;
        }

        // A node whose clock is ahead is unfit to lead, whatever its priority.
        if (cluster.Members.All(static node => node.WallError == TimeSpan.Zero))
        {
            network.IsCalm = true;
            await CheckPrioritiesAsync();
            network.IsCalm = false;
        }

        // The remaining scenarios choose their own leaders.
        options.Rollouts.ArePrioritiesOver = true;
        foreach (SimulatedNode node in cluster.Members)
        {
            node.Running?.BeginDraining();
        }

        await loop.DelayAsync(options.ElectionTimeout * 4);
        await waiter.UntilLeaderAsync();
    }

    // A machine that was given up without being removed blocks every activation.
    private bool HasAbsentMember() =>
        cluster.Leading?.Running is { } leader
        && leader.Group().Members.Members.ToArray().Any(member => cluster.Members.All(node => node.Id != member.Id));

    private async Task CheckPrioritiesAsync()
    {
        await UntilPreferredLeadsAsync();
        await RequireNoTakeoverAsync(
            options.PriorityDelay * 20,
            "leadership must stay with a node of the highest priority"
        );

        await UntilPreferredLeadsAsync();
        SimulatedNode preferred = cluster.Leading!;
        int highest = options.Rollouts.PriorityOf(preferred);
        if (
            ListCandidates().FirstOrDefault(node => options.Rollouts.PriorityOf(node) < highest) is { } other
            && await preferred.InvokeAsync(running => TryTransferAsync(running, other.Id))
        )
        {
            log.Mark(PriorityPaused);
            await RequireNoTakeoverAsync(options.PriorityPause * 0.8, "priorities must not undo a requested transfer");
            await UntilPreferredLeadsAsync();
        }
    }

    private static async Task<bool> TryTransferAsync(GraftNode leader, NodeId? target)
    {
        try
        {
            return (await leader.Group().TransferLeadershipAsync(target)).Outcome == TransferOutcome.Succeeded;
        }
        catch (GraftException)
        {
            return false;
        }
    }

    private IEnumerable<SimulatedNode> ListCandidates() =>
        cluster.Members.Where(static node =>
            node.Running is { } running
            && running.Group().Members.Find(running.Id) is { Role: MemberRole.Voter, IsWitness: false }
        );

    private async Task UntilPreferredLeadsAsync()
    {
        // The faults may have caused the longest backoff, which exceeds the usual time limit.
        TimeSpan backoffEnd = loop.Elapsed + (options.PriorityDelay * TakeoverBackoff.Max);
        while (!PreferredLeads() && loop.Elapsed < backoffEnd)
        {
            await loop.DelayAsync(options.PriorityDelay);
        }

        await waiter.UntilAsync(PreferredLeads, "a voter with the highest priority must become the leader");

        bool PreferredLeads() =>
            cluster.HasLeader()
            && ListCandidates()
                .All(node => options.Rollouts.PriorityOf(node) <= options.Rollouts.PriorityOf(cluster.Leading!));
    }

    private async Task RequireNoTakeoverAsync(TimeSpan period, string rule)
    {
        // The last takeover is logged shortly after it happened.
        await loop.DelayAsync(options.PriorityDelay / 2);
        (long takeovers, long elections) = (log.CountOf(TookOver), log.CountOf("Leads"));
        await loop.DelayAsync(period - options.PriorityDelay);
        takeovers = log.CountOf(TookOver) - takeovers;
        elections = log.CountOf("Leads") - elections;

        // Other groups may still be moving, and a takeover is justified after an election for another reason.
        loop.Require(
            takeovers == 0 || elections > takeovers || options.HasGroups,
            $"{rule}, but there were {takeovers} takeovers ({waiter.Describe()})"
        );
    }
}
