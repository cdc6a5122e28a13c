using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The combined responses of a cluster's nodes to <see cref="CallMethod.ListKnownGroups"/>.</summary>
internal sealed record KnownGroups
{
    /// <summary>The groups other than the default group, or null if no full member listed them.</summary>
    internal List<GroupId>? Groups { get; private init; }

    /// <summary>Whether the nodes are servers that have no groups but those that they manage themselves.</summary>
    internal bool IsManaged { get; private init; }

    /// <summary>The first refusal by a full member, if none listed the groups.</summary>
    internal Failure? Refusal { get; private init; }

    /// <summary>Queries the nodes in order, until one provides a complete list.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="view">The default group's members.</param>
    /// <param name="nodes">The nodes to query.</param>
    /// <param name="full">The subset of the nodes whose refusals count.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    internal static async Task<KnownGroups> QueryAsync(
        Invocation run,
        MembersView view,
        List<CallConnection> nodes,
        List<CallConnection> full,
        CancellationToken cancellation
    )
    {
        Failure? refusal = null;
        foreach (CallConnection node in nodes)
        {
            CallReply? reply = await OtherGroups.TryCallAsync(
                node,
                CallMethod.ListKnownGroups,
                GraftNode.DefaultGroup,
                [],
                run.OutageTimeout,
                cancellation
            );
            if (reply is { Status: ReplyStatus.Done } done && GroupList.TryRead(done.Body.Span) is { } listed)
            {
                List<GroupId> groups = [.. listed];
                if (groups.Contains(GraftNode.DefaultGroup))
                {
                    return new KnownGroups { IsManaged = true };
                }

                if (KnowsAllGroups(view, node.Server.Node))
                {
                    return new KnownGroups { Groups = groups };
                }
            }
            else if (full.Contains(node) && RefusalOf(reply) is { } failure)
            {
                refusal ??= new Failure(
                    failure.Reason == RejectReason.Unauthorized ? FailureCode.Auth : FailureCode.Error,
                    $"{node.Address} refused to list the cluster's Raft groups"
                )
                {
                    Facts = [failure.Text.TrimEnd('.')],
                };
            }
        }

        return new KnownGroups { Refusal = refusal };
    }

    // A witness knows only the groups that it hosts, and a former member's list is out of date. A lagging member
    // catches up before it responds.
    private static bool KnowsAllGroups(MembersView view, NodeId node) => view.Find(node) is { Member.IsWitness: false };

    // A node that is busy, stopping or unable to catch up has not refused, and may list the groups later.
    private static FailureReply? RefusalOf(CallReply? reply) =>
        reply is { Status: not (ReplyStatus.Done or ReplyStatus.NotRead) } failed
        && FailureReply.TryRead(failed.Body.Span, out FailureReply failure)
        && failure.Reason is not (RejectReason.Overloaded or RejectReason.Stopping or RejectReason.TimedOut)
            ? failure
            : null;
}
