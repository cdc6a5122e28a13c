using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Sends membership requests to any of a cluster's groups, from a node or from a client.</summary>
internal abstract class ClusterRoutes(NodeClock clock)
{
    /// <summary>The number of groups to call concurrently, well below a node's limit for one connection.</summary>
    internal const int ConcurrentGroupsMax = 128;

    /// <summary>The longest that a query waits for a leader, so that one group can't delay the others long.</summary>
    internal static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    internal NodeClock Clock => clock;

    /// <summary>Lists the groups other than the default group, including all created before the call.</summary>
    /// <exception cref="GraftException">The groups are unknown.</exception>
    internal abstract Task<IReadOnlyList<GroupId>> ListGroupsAsync(
        MembersView members,
        Instant deadline,
        CancellationToken cancellation
    );

    /// <summary>Returns the leader's view of the default group.</summary>
    /// <exception cref="GraftException">No leader responded.</exception>
    internal virtual Task<MembersView> ReadMembersAsync(Instant deadline, CancellationToken cancellation) =>
        RosterOf(GroupRegistry.First).ListAsync(TimeoutOf(deadline), cancellation);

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

    internal Roster RosterOf(GroupId group) =>
        new(
            (method, body, timeout, cancellation) => CallLeaderAsync(group, method, body, timeout, cancellation),
            clock.Time
        );

    /// <summary>Returns the timeout for one query.</summary>
    internal TimeSpan TimeoutOf(Instant deadline) =>
        deadline - clock.Now < QueryTimeout ? WaitTime.Clamp(deadline - clock.Now) : QueryTimeout;

    /// <summary>Calls a group's leader through the first node that can forward the call.</summary>
    /// <exception cref="RejectedException">The request had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may have taken effect.</exception>
    internal async ValueTask<WriteResult> CallLeaderAsync(
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + timeout;
        var fate = new WriteFate("No reachable node hosts the group.");
        foreach (NodeId node in ListRoutes(group).TakeWhile(_ => clock.Now < deadline))
        {
            WriteAttempt attempt = await ForwardAsync(
                node,
                group,
                method,
                body,
                WaitTime.Clamp(deadline - clock.Now),
                cancellation
            );
            if (attempt.Result is { } result)
            {
                return result;
            }

            if (attempt.Reason != RejectReason.NoSuchGroup && fate.Judge(attempt, default) is { } error)
            {
                throw error;
            }
        }

        throw fate.GiveUp(group, default);
    }

    /// <summary>Returns the nodes that may be able to forward a call to a group's leader, the best first.</summary>
    protected abstract IEnumerable<NodeId> ListRoutes(GroupId group);

    /// <summary>Has a node forward a call to a group's leader.</summary>
    protected abstract ValueTask<WriteAttempt> ForwardAsync(
        NodeId node,
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    );

    /// <summary>Makes a call without a body that the node serves itself. Returns null without a response.</summary>
    protected abstract Task<CallReply?> TryCallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    );
}
