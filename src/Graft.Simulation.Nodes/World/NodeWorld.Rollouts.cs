using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary><content>Checks of leader priorities and state machine versions in a healed cluster.</content></summary>
public sealed partial class NodeWorld
{
    /// <summary>The event that a node logs when it has taken over because of its priority.</summary>
    private const string TookOver = "TookOver";

    /// <summary>The mark for a requested transfer away from the preferred node.</summary>
    private const string PriorityPaused = "PriorityPaused";

    private TimeSpan PriorityDelay => _options.ElectionTimeout;

    private TimeSpan PriorityPause => _options.ElectionTimeout * 20;

    private async Task CheckRolloutsAsync()
    {
        if (_options.Rollouts.HasVersions)
        {
            SimulatedNode[] replicas = [.. Members.Where(static node => node.Kind != MemberKind.Witness)];
            await UntilAsync(
                () =>
                    Array.TrueForAll(replicas, node =>
                        node.Running?.Group().ActiveVersion >= replicas.Min(_options.Rollouts.VersionOf)
                    ) || HasAbsentMember(),
                "all nodes must activate the version that every member supports"
            );
        }

        if (!_options.Rollouts.HasPriorities)
        {
            return;
        }

        // A node whose clock is ahead is unfit to lead, whatever its priority.
        if (Members.All(static node => node.WallError == TimeSpan.Zero))
        {
            _network.IsCalm = true;
            await CheckPrioritiesAsync();
            _network.IsCalm = false;
        }

        // The remaining scenarios choose their own leaders.
        _options.Rollouts.ArePrioritiesOver = true;
        foreach (SimulatedNode node in Members)
        {
            node.Running?.BeginDraining();
        }

        await DelayAsync(_options.ElectionTimeout * 4);
        await UntilAsync(HasLeader, "all nodes must follow one leader");
    }

    // A machine that was given up without being removed blocks every activation.
    private bool HasAbsentMember() =>
        Leading?.Running is { } leader
        && leader.Group().Members.Members.ToArray().Any(member => Members.All(node => node.Id != member.Id));

    private async Task CheckPrioritiesAsync()
    {
        await UntilPreferredLeadsAsync();
        await RequireNoTakeoverAsync(PriorityDelay * 20, "leadership must stay with a node of the highest priority");

        await UntilPreferredLeadsAsync();
        SimulatedNode preferred = Leading!;
        int highest = _options.Rollouts.PriorityOf(preferred);
        if (
            ListCandidates().FirstOrDefault(node => _options.Rollouts.PriorityOf(node) < highest) is { } other
            && await InvokeOnAsync(preferred, running => TryTransferAsync(running, other.Id))
        )
        {
            Mark(PriorityPaused);
            await RequireNoTakeoverAsync(PriorityPause * 0.8, "priorities must not undo a requested transfer");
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
        Members.Where(static node =>
            node.Running is { } running
            && running.Group().Members.Find(running.Id) is { Role: MemberRole.Voter, IsWitness: false }
        );

    private async Task UntilPreferredLeadsAsync()
    {
        // The faults may have caused the longest backoff, which exceeds the usual time limit.
        TimeSpan backoffEnd = _loop.Elapsed + (PriorityDelay * TakeoverBackoff.Max);
        while (!PreferredLeads() && _loop.Elapsed < backoffEnd)
        {
            await DelayAsync(PriorityDelay);
        }

        await UntilAsync(PreferredLeads, "a voter with the highest priority must become the leader");

        bool PreferredLeads() =>
            HasLeader()
            && ListCandidates()
                .All(node => _options.Rollouts.PriorityOf(node) <= _options.Rollouts.PriorityOf(Leading!));
    }

    private async Task RequireNoTakeoverAsync(TimeSpan period, string rule)
    {
        // The last takeover is logged shortly after it happened.
        await DelayAsync(PriorityDelay / 2);
        (long takeovers, long elections) = (_marks.GetValueOrDefault(TookOver), _marks.GetValueOrDefault("Leads"));
        await DelayAsync(period - PriorityDelay);
        takeovers = _marks.GetValueOrDefault(TookOver) - takeovers;
        elections = _marks.GetValueOrDefault("Leads") - elections;

        // Other groups may still be moving, and a takeover is justified after an election for another reason.
        _history.Require(
            takeovers == 0 || elections > takeovers || _options.HasGroups,
            $"{rule}, but there were {takeovers} takeovers ({Describe()})"
        );
    }
}
