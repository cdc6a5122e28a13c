using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Lists the existing groups that a starting node should be a member of. Thread-safe.</summary>
internal sealed class StartupGroups(
    NodeRuntime runtime,
    Endpoint endpoint,
    NodeOptions options,
    Predecessors predecessors,
    bool isNewPeer
)
{
    private readonly SortedSet<GroupId> _unhosted = [];

    // For each group that the node hasn't joined, the last report: the group's members if it is out of service.
    private readonly SortedDictionary<GroupId, (Membership? Stuck, Instant At)> _reported = [];
    private volatile GroupId[]? _witnessed;

    /// <summary>Whether this node is a witness that must ask a member which groups to join.</summary>
    internal bool NeedsList =>
        _witnessed is null
        && runtime.Find(GraftNode.DefaultGroup) is { View.IsWitness: true }
        && (
            options.Peers.Count > 0
            || predecessors.IsReplacing
            || options.Groups.Any(id => runtime.Find(id) is not { View.Membership.Members.IsEmpty: false })
        );

    /// <summary>Returns the groups, starting with the default group.</summary>
    /// <remarks>The others are listed lazily, so that the list is as new as the caller's view of that group.</remarks>
    internal IEnumerable<GroupId> List()
    {
        yield return GraftNode.DefaultGroup;
        foreach (GroupId id in runtime.ListKnownGroups().Union(_witnessed ?? []))
        {
            if (id != GraftNode.DefaultGroup && !runtime.IsDeleted(id) && !IsUnhosted(id))
            {
                yield return id;
            }
        }
    }

    /// <summary>Returns the first reason to wait for a group that works, or null if there is none.</summary>
    /// <param name="evaluate">Evaluates a group that the node has joined.</param>
    internal string? FindObstacle(Func<GroupActor, string?> evaluate) =>
        List()
            .Take(Planted.ReadyAfterDefaultGroup ? 1 : int.MaxValue)
            .Select(id =>
                runtime.Find(id) switch
                {
                    { View.Removed: not null } => null,
                    { } group when runtime.Fitness.IsOutOfService(group) => DescribeLoss(id, group.View.Membership),
                    { } group when group.View.Membership.Contains(runtime.Identity.Node) => evaluate(group),
                    _ when FindReport(id) is { Stuck: { } members } => DescribeLoss(id, members),
                    _ => $"The node has not joined {id} yet.",
                }
            )
            .FirstOrDefault(static reason => reason is not null)
        ?? (NeedsList ? "The node is asking the other members for the list of groups." : null);

    /// <summary>Asks the other voters whether a group that this node hasn't joined works on no node.</summary>
    internal async Task<bool> IsOutOfServiceAsync(GroupId id, CancellationToken cancellationToken)
    {
        if (FindReport(id) is { } last && runtime.Clock.Now - last.At < MemberQueries.Timeout)
        {
            return last.Stuck is not null;
        }

        // Start with the leader, which is known to respond.
        GroupView first = runtime.Find(GraftNode.DefaultGroup)!.View;
        MemberProfile? profile = null;
        GroupInfo? stuck = null;
        foreach (Member member in first.Membership.Members.ToArray().OrderBy(each => each.Id != first.Leader))
        {
            if (profile is null && member is { IsVoter: true, IsWitness: false } && member.Id != runtime.Identity.Node)
            {
                profile = await MemberProfile.QueryAsync(
                    endpoint,
                    member.Id,
                    id,
                    MemberQueries.Timeout,
                    cancellationToken
                );
                stuck = profile is { IsOutOfService: true }
                    ? await endpoint.TryDescribeAsync(member.Id, id, cancellationToken)
                    : null;
            }
        }

        lock (_reported)
        {
            _reported[id] = (stuck?.Membership, runtime.Clock.Now);
            return stuck is not null;
        }
    }

    /// <summary>Records that the application has no state machine for a group.</summary>
    internal void RecordUnhosted(GroupId group)
    {
        lock (_unhosted)
        {
            _unhosted.Add(group);
        }
    }

    internal void RecordWitnessed(GroupId[] groups) => _witnessed = groups;

    // A rollout that continued to replace disks would erase a group that the new nodes can't copy.
    private string? DescribeLoss(GroupId id, Membership members) =>
        isNewPeer
        && !Array.TrueForAll(
            members.IncomingVoters.ToArray(),
            runtime.Find(GraftNode.DefaultGroup)!.View.Membership.Contains
        )
            ? $"{id} has lost a voter, which this node can't replace while the group works on no node. Repair the "
                + "group: graft doctor"
            : null;

    private (Membership? Stuck, Instant At)? FindReport(GroupId id)
    {
        lock (_reported)
        {
            return _reported.TryGetValue(id, out (Membership?, Instant) report) ? report : null;
        }
    }

    private bool IsUnhosted(GroupId group)
    {
        lock (_unhosted)
        {
            return _unhosted.Contains(group);
        }
    }
}
