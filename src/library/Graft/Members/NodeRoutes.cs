using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Reaches a group through this node's replica, or through other members if this node isn't in it.</summary>
internal sealed class NodeRoutes(NodeRuntime runtime, Endpoint endpoint, LeaderRequests requests, GroupId? dependent)
    : ClusterRoutes(runtime.Clock)
{
    private NodeId Self => runtime.Identity.Node;

    /// <summary>Lists the groups other than the default group, including all created before the call.</summary>
    /// <remarks>Omits the dependent group, which follows the default group by itself.</remarks>
    /// <exception cref="GraftException">The groups are unknown.</exception>
    internal async Task<IReadOnlyList<GroupId>> ListGroupsAsync(
        MembersView members,
        Instant deadline,
        CancellationToken cancellation
    ) =>
        await TryCallAsync(
            members.Leader,
            CallMethod.ListKnownGroups,
            GroupRegistry.First,
            WaitTime.Clamp(deadline - Clock.Now),
            cancellation
        )
            is { Status: ReplyStatus.Done } reply
        && GroupList.TryRead(reply.Body.Span) is { } groups
            ? [.. groups.Where(group => group != GroupRegistry.First && group != dependent)]
            : throw new RejectedException(
                RejectReason.TimedOut,
                $"{members.Leader} did not list the cluster's groups."
            );

    /// <summary>Returns the leader's view of the default group.</summary>
    /// <remarks>A deposed leader's view may be outdated, so a node that can do so confirms it with a quorum.</remarks>
    /// <exception cref="GraftException">No leader responded.</exception>
    internal async Task<MembersView> ReadMembersAsync(Instant deadline, CancellationToken cancellation)
    {
        if (
            runtime.Find(GroupRegistry.First) is { View: { Removed: null, IsWitness: false } view } first
            && view.Membership.Contains(Self)
        )
        {
            await first.ReadAsync(ReadConsistency.Linearizable, query: null, TimeoutOf(deadline), cancellation);
        }

        return await RosterOf(GroupRegistry.First).ListAsync(TimeoutOf(deadline), cancellation);
    }

    /// <summary>Returns a member's own view of a group, or null if the member doesn't host the group.</summary>
    /// <exception cref="GraftException">The member didn't respond.</exception>
    internal async Task<GroupInfo?> DescribeAsync(
        NodeId node,
        GroupId group,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        // A member that has listed the groups has applied their creation, so "no such group" is then final.
        foreach (bool isFinal in new[] { false, true })
        {
            if (
                isFinal
                && await CallAsync(CallMethod.ListKnownGroups, GroupRegistry.First)
                    is not { Status: ReplyStatus.Done or ReplyStatus.Rejected }
            )
            {
                break;
            }

            CallReply? reply = await CallAsync(CallMethod.Describe, group);
            if (reply is { Status: ReplyStatus.Done } done && GroupInfo.TryRead(done.Body.Span) is { } info)
            {
                return info;
            }

            if (
                reply is not { } failed
                || !FailureReply.TryRead(failed.Body.Span, out FailureReply failure)
                || failure.Reason != RejectReason.NoSuchGroup
            )
            {
                break;
            }

            if (isFinal)
            {
                return null;
            }
        }

        throw new RejectedException(RejectReason.TimedOut, $"{node} has not reported whether it hosts the group.");

        Task<CallReply?> CallAsync(ushort method, GroupId id) =>
            TryCallAsync(node, method, id, TimeoutOf(deadline), cancellation);
    }

    protected override IEnumerable<NodeId> ListRoutes(GroupId group)
    {
        if (runtime.Find(group)?.View is { Removed: null } own && own.Membership.Contains(Self))
        {
            yield return Self;
        }

        GroupView? view = runtime.Find(GroupRegistry.First)?.View;
        foreach (
            Member member in (view?.Membership.Members.ToArray() ?? []).OrderBy(member => member.Id != view?.Leader)
        )
        {
            if (member.Id != Self)
            {
                yield return member.Id;
            }
        }
    }

    protected override async ValueTask<WriteAttempt> ForwardAsync(
        NodeId node,
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        if (node != Self)
        {
            return await WriteAttempt.OfAsync(
                node.ToString(),
                endpoint.CallAsync(node, method, group, body, timeout, hops: 1, cancellation)
            );
        }

        try
        {
            return runtime.Find(group) is { } local
                ? WriteAttempt.Done(await requests.RequestAsync(local, method, body, timeout, hops: 0, cancellation))
                : WriteAttempt.NotSent($"{group} was deleted.");
        }
        catch (RejectedException rejection) when (rejection.Reason is RejectReason.Removed or RejectReason.Stopping)
        {
            return WriteAttempt.Refused(rejection);
        }
    }

    // Makes a call without a body that the node serves itself. Returns null without a response.
    private async Task<CallReply?> TryCallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return node == Self
                ? await ServeAsync(method, group, timeout, cancellation)
                : await endpoint.CallAsync(node, method, group, default, timeout, hops: 0, cancellation);
        }
        catch (Exception failure) when (failure is CallException or GraftException)
        {
            return null;
        }
    }

    // A node has no link to itself.
    private async Task<CallReply> ServeAsync(
        ushort method,
        GroupId id,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        if (runtime.FindHosted(id) is not { } group)
        {
            return new CallReply(
                ReplyStatus.Rejected,
                new FailureReply(RejectReason.NoSuchGroup, null, default, "").Encode()
            );
        }

        if (method == CallMethod.Describe)
        {
            return new CallReply(ReplyStatus.Done, (await group.DescribeAsync()).Encode());
        }

        await NodeRuntime.ReadGroupsAsync(group, timeout, cancellation);
        return new CallReply(ReplyStatus.Done, GroupList.Encode(runtime.ListKnownGroups()));
    }
}
