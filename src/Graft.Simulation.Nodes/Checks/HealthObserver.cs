using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>Evaluates the default group's health from the facts that one node can collect over the network.</summary>
internal static class HealthObserver
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    internal static async Task<HealthReport> ObserveAsync(GraftNode node, TimeProvider time)
    {
        MembersView? first = await TryListAsync(node);
        await Task.Delay(MembersView.CatchUpTimeout, time, CancellationToken.None);
        MembersView? view = await TryListAsync(node);
        IReadOnlyList<MemberReport> reports = await node.AskMembersAsync(
            GraftNode.DefaultGroup,
            Timeout,
            CancellationToken.None
        );
        var group = new GroupFacts(GraftNode.DefaultGroup, view)
        {
            IsLagUnknown = first is null,
            Lagging =
            [
                .. from member in view?.Members ?? []
                where member.Member.IsVoter
                where first is not null && !view!.HasCaughtUp(member.Node, first.Last)
                select member.Node,
            ],
        };
        Membership membership = view?.Membership ?? node.Group().Members;
        MemberFacts[] members =
        [
            .. from member in membership.Members.ToArray()
            let vitals = reports.FirstOrDefault(report => report.Node == member.Id)?.Vitals
            let isUp = view?.IsUp(view.Find(member.Id)!) ?? vitals is not null
            select new MemberFacts(member, member.Id.ToString(), isUp, vitals),
        ];
        return HealthReport.Evaluate(new ClusterFacts(membership, members, group));
    }

    private static async Task<MembersView?> TryListAsync(GraftNode node)
    {
        try
        {
            return await node.Group().Roster.ListAsync(Timeout, CancellationToken.None);
        }
        catch (GraftException)
        {
            return null;
        }
    }
}
