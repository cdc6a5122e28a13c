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
        GroupFacts group =
            first is null || view is null
                ? new GroupFacts(GraftNode.DefaultGroup, view) { IsLagUnknown = first is null }
                : new GroupProgress(view, first.Last, first.Last).ToFacts(GraftNode.DefaultGroup, view);
        return HealthReport.Evaluate(
            ClusterFacts.Derive(view?.Membership ?? node.Group().Members, group, null, Observe)
        );

        MemberFacts Observe(Member member)
        {
            NodeVitals? vitals = reports.FirstOrDefault(report => report.Node == member.Id)?.Vitals;
            return new MemberFacts(member, member.Id.ToString(), vitals is not null, vitals);
        }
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
