using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Asks other members whether this node was removed while offline. This is needed because a removed node is not sent
/// the new configuration.
/// </summary>
internal sealed class RemovalSearch(
    NodeRuntime runtime,
    NodeNetwork network,
    NodeAddresses addresses,
    GroupJoins joins,
    bool hasSeeds,
    CancellationToken stopping
)
{
    // In a wave of elections, nearly all groups lack a leader for a while, and none because of a removal.
    private const int QueriesPerPollMax = 32;

    // The groups that had no leader at the last poll, and how often each has been queried since it lost its leader.
    private readonly SortedDictionary<GroupId, int> _leaderless = [];
    private int _round;

    private NodeId Self => runtime.Identity.Node;

    /// <summary>
    /// Polls all groups, and queries other members about those that have had no leader since the last poll.
    /// </summary>
    internal async Task PollAsync()
    {
        Array.ForEach([.. _leaderless.Keys.Where(runtime.IsDeleted)], deleted => _leaderless.Remove(deleted));
        List<GroupActor> due = [];
        foreach (GroupActor group in runtime.AllGroups())
        {
            if (group.View is not { Leader: null, Removed: null, Membership.Members.Length: > 0 })
            {
                _leaderless.Remove(group.Id);
            }
            else if (!_leaderless.TryAdd(group.Id, 0))
            {
                due.Add(group);
            }
        }

        int queries = 0;
        foreach (GroupActor group in due.OrderBy(each => each.IsEssential ? -1 : _leaderless[each.Id]).ToArray())
        {
            // A node that was removed from the cluster was probably removed from every group.
            if (++queries > QueriesPerPollMax && runtime.Find(GraftNode.DefaultGroup)?.View.Removed is null)
            {
                break;
            }

            _leaderless[group.Id]++;
            await QueryAsync(group, stopping);
        }

        // A witness has no other way to learn that a group was deleted, and doesn't notice a missing leader while
        // quiesced. Query one group per round, however many there are.
        GroupActor[] held =
        [
            .. runtime
                .AllGroups()
                .Where(static group =>
                    group.Id != GraftNode.DefaultGroup && group.View is { IsWitness: true, Removed: null }
                ),
        ];
        if (held.Length > 0)
        {
            await QueryAsync(held[_round++ % held.Length], stopping);
        }
    }

    /// <summary>Asks the other members whether this node was removed from a group.</summary>
    /// <remarks>
    /// Without this check, a node that was removed while offline would report a successful start, and receive requests
    /// that it cannot serve. One conclusive response is enough. If none arrives in time, this method returns false, and
    /// <see cref="PollAsync"/> detects the removal later.
    /// </remarks>
    internal async Task<bool> IsRemovedAsync(GroupActor group, CancellationToken cancellation)
    {
        if ((await group.GetGroupStatusAsync()).Removed is not null)
        {
            return true;
        }

        using var timeout = new CancellationTokenSource(NodeMaintenance.QueryTimeout, runtime.Clock.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping, cancellation);
        try
        {
            await QueryAsync(group, either.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }

        // Any removal has already been posted to the group, and is processed before this status request.
        return (await group.GetGroupStatusAsync()).Removed is not null;
    }

    // Queries the other members. If all members known to this node were replaced while the node was offline, the former
    // members know their successors.
    private async Task QueryAsync(GroupActor group, CancellationToken cancellation)
    {
        var queried = new SortedSet<NodeId> { Self };
        var pending = new Queue<NodeId>();
        foreach (Member member in group.View.Membership.Members)
        {
            pending.Enqueue(member.Id);
        }

        if (await QueryAsync(group, queried, pending, cancellation) || !hasSeeds)
        {
            return;
        }

        // A witness has no addresses from the log, and after a restart no advertised ones either, so ask the seed
        // nodes. A seed may also be a witness that has no addresses to give, but is still worth querying itself.
        await joins.QuerySeedsAsync(group.Id, Find, cancellation);
        await QueryAsync(group, queried, pending, cancellation);

        void Find(NodeId node, NodeAddress address)
        {
            network.Learn(node, address);
            pending.Enqueue(node);
        }
    }

    // Returns whether any node gave a conclusive response.
    private async Task<bool> QueryAsync(
        GroupActor group,
        SortedSet<NodeId> queried,
        Queue<NodeId> pending,
        CancellationToken cancellation
    )
    {
        while (pending.TryDequeue(out NodeId node))
        {
            if (
                network.AddressOf(node) is null
                || !queried.Add(node)
                || await DescribeAsync(group.Id, node, cancellation) is not { } info
            )
            {
                continue;
            }

            if (info.IsDeleted)
            {
                runtime.OnDeletionReported(group.Id);
                return true;
            }

            if (
                Planted.OldMembersBelieved
                || Settles(info, node, Self, group.View.Membership, group.View.MembershipIndex)
            )
            {
                if (!info.Membership.Contains(Self))
                {
                    group.OnRemoved(
                        info.MembershipIndex,
                        shallStop: false,
                        [.. info.Addresses.Where(row => info.Membership.Contains(row.Node))]
                    );
                }

                return true;
            }

            foreach ((NodeId known, string address) in Planted.RemovedAsksOldMembersOnly ? [] : info.Addresses)
            {
                addresses.Learn(known, address);
                pending.Enqueue(known);
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a responder's view of the membership conclusively shows if <paramref name="node"/> is a member.
    /// <paramref name="own"/> is the latest configuration in the log of <paramref name="node"/>.
    /// </summary>
    /// <remarks>
    /// A log that doesn't list the node may simply not have reached the entry that added the node, and the same holds
    /// for the responder's log. Only the leader's log is certain to have reached that entry.
    /// </remarks>
    internal static bool Settles(
        GroupInfo response,
        NodeId responder,
        NodeId node,
        Membership own,
        LogIndex ownIndex
    ) =>
        response is { Leader: { } leader, IsChanging: false }
        && response.MembershipIndex >= ownIndex
        && (leader == responder || own.Contains(node) || response.Membership.Contains(node));

    private async Task<GroupInfo?> DescribeAsync(GroupId group, NodeId node, CancellationToken cancellation)
    {
        try
        {
            CallReply reply = await network.Endpoint.CallAsync(
                node,
                CallMethod.Describe,
                group,
                default,
                NodeMaintenance.QueryTimeout,
                hops: 0,
                cancellation
            );
            return reply.Status == ReplyStatus.Done ? GroupInfo.TryRead(reply.Body.Span) : null;
        }
        catch (CallException)
        {
            // Try the next node.
            return null;
        }
    }
}
