using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// On the default group's leader, removes the members that a scale-down has left behind (docs/internals/node.md, R15).
/// </summary>
internal sealed class UnlistedMembers(
    NodeRuntime runtime,
    ClusterMembership membership,
    PeerList? own,
    Func<TimeSpan, Task<MemberReport[]>> askPeers,
    CancellationToken stopping
)
{
    /// <summary>Completes when the work started by <see cref="Poll"/> has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Starts a round, unless one is in progress. Queries other nodes only about a lost member.</summary>
    internal void Poll()
    {
        if (
            Round.IsCompleted
            && runtime.Find(GraftNode.DefaultGroup) is { View.Role: Role.Leader, PeerNodes.Length: > 0 } first
        )
        {
            Round = runtime.RunUntilStopAsync(() => RunRoundAsync(first));
        }
    }

    private async Task RunRoundAsync(GroupActor first)
    {
        try
        {
            foreach (NodeId former in first.PeerNodes.Where(each => !first.View.Membership.Contains(each)))
            {
                await LeaderRequests.AnnounceAsync(first, PeerRow.KeyOf(former), "", MemberQueries.Timeout);
            }

            if (own is not null && first.View.Membership.Members.Length > own.Expected)
            {
                MembersView view = await first.ListMembersAsync();
                await RemoveAsync(view, await FindAsync(view, first.PeerNodes, own));
            }
        }
        catch (GraftException)
        {
            // The next round starts again from the leader's view.
        }
    }

    private async Task<MemberView[]> FindAsync(MembersView view, NodeId[] fromPeers, PeerList list)
    {
        MemberView[] unlisted =
        [
            .. view.Members.Where(each =>
                each.Member.Role != MemberRole.Learner
                && fromPeers.Contains(each.Node)
                && IsLost(each)
                && list.Omits(each, view)
            ),
        ];
        if (unlisted.Length == 0 || view.IsChanging)
        {
            return [];
        }

        MemberReport[] reports = await askPeers(MemberQueries.Timeout);
        foreach (MemberReport report in reports)
        {
            // A voter that may only be restarting counts as live, and its list is unknown.
            if (view.Find(report.Node) is { } member && (report.Known is not null || !IsLost(member)))
            {
                unlisted = Array.FindAll(unlisted, each =>
                    each.Node != member.Node
                    && (!member.Member.IsVoter || PeerList.Of(report.Vitals)?.Omits(each, view) == true)
                );
            }
        }

        return unlisted;
    }

    private async Task RemoveAsync(MembersView view, MemberView[] unlisted)
    {
        if (unlisted.Length == 0)
        {
            return;
        }

        var request = new MembersRequest(
            unlisted.Aggregate(MembershipChange.None, static (all, each) => all.Remove(each.Node)),
            view.Index
        );
        runtime.Events?.Noted(
            GraftNode.DefaultGroup,
            "Removing the members that have been silent for a minute, and that no live voter lists in Peers: "
                + string.Join(", ", unlisted.Select(static each => $"{each.Node} at {each.Address}"))
        );
        await AuditEvent
            .InProcess(AuditEvent.Describe(GraftNode.DefaultGroup, request))
            .RunAsync(runtime.Events, () => membership.ChangeAsync(request, default, stopping));
    }

    private static bool IsLost(MemberView member) => member.SilentFor >= MembershipSteps.LostAfter;
}
