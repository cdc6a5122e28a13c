using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Single attempts to query another node about a group. Each returns null if the call fails.</summary>
/// <remarks>Unlike a <see cref="Roster"/>, these work before this node is a member of the group.</remarks>
internal static class MemberQueries
{
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the members as the group's leader sees them.</summary>
    internal static async Task<MembersView?> TryListAsync(
        this Endpoint endpoint,
        NodeId node,
        GroupId group,
        CancellationToken cancellationToken
    )
    {
        WriteAttempt attempt = await WriteAttempt.OfAsync(
            node.ToString(),
            endpoint.CallAsync(node, CallMethod.ListMembers, group, default, Timeout, hops: 0, cancellationToken)
        );
        return attempt.Result is { } result ? MembersView.TryRead(result.Answer.Span) : null;
    }

    /// <summary>Returns whether the node hosts the group.</summary>
    internal static async Task<bool?> TryCheckHostsAsync(
        this Endpoint endpoint,
        NodeId node,
        GroupId group,
        CancellationToken cancellationToken
    )
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(
                node,
                CallMethod.Describe,
                group,
                default,
                Timeout,
                hops: 0,
                cancellationToken
            );
            return reply.Status != ReplyStatus.Rejected
                || !FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
                || failure.Reason != RejectReason.NoSuchGroup;
        }
        catch (CallException)
        {
            return null;
        }
    }

    /// <summary>Returns the node's own view of the group.</summary>
    internal static async Task<GroupInfo?> TryDescribeAsync(
        this Endpoint endpoint,
        NodeId node,
        GroupId group,
        CancellationToken cancellationToken
    )
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(
                node,
                CallMethod.Describe,
                group,
                default,
                Timeout,
                hops: 0,
                cancellationToken
            );
            return reply.Status == ReplyStatus.Done ? GroupInfo.TryRead(reply.Body.Span) : null;
        }
        catch (CallException)
        {
            return null;
        }
    }
}
