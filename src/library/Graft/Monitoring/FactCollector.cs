using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Collects <see cref="ClusterFacts"/> inside a node. Thread-safe.</summary>
/// <remarks>
/// Of an application's other groups, a node covers those that it leads and those without a leader. The number of
/// messages therefore doesn't depend on the number of groups.
/// </remarks>
/// <param name="runtime">The node's groups.</param>
/// <param name="leaders">Queries the groups' leaders.</param>
/// <param name="pageGroup">The group that replicates the data of <c>graft run</c>, or null.</param>
internal sealed class FactCollector(NodeRuntime runtime, LeaderRequests leaders, GroupId? pageGroup)
{
    private readonly ConditionalWeakTable<GroupActor, LeaderView> _views = [];

    /// <summary>Queries the groups' leaders while a query for the members' reports is running.</summary>
    internal async Task<(GroupStatus Status, ClusterFacts Facts)> CollectAsync(
        GroupActor first,
        Task<IReadOnlyList<MemberReport>> reporting
    )
    {
        Task<GroupProgress?>? paging =
            pageGroup is { } id && runtime.Find(id) is { } dependent ? QueryAsync(dependent) : null;
        Task<GroupFacts?[]> others = ContextTasks.WhenAllAsync(
            runtime.AllGroups().Where(IsCovered).Select(DescribeAsync)
        );
        GroupProgress? progress = await QueryAsync(first);
        GroupProgress? pages = paging is null ? null : await paging;
        IReadOnlyList<MemberReport> reports = await reporting;
        GroupStatus status = await first.GetGroupStatusAsync();
        progress = progress?.View.Leader == status.Leader ? progress : null;
        MembersView? view = progress?.View;
        var facts = ClusterFacts.Derive(
            status.Membership,
            progress?.ToFacts(first.Id, view) ?? new(first.Id, null),
            pages?.ToFacts(pageGroup!.Value, view),
            member => Observe(member, status, view, reports)
        );
        return (
            status,
            facts with
            {
                HearsLeader = status.Leader is not null,
                Others = [.. (await others).OfType<GroupFacts>()],
                FindGroupName = group => runtime.Registry.Find(group)?.Name,
                Pages = facts.Pages ?? (facts.HasProgram ? new(pageGroup ?? default, null) : null),
            }
        );
    }

    private static MemberFacts Observe(
        Member member,
        GroupStatus status,
        MembersView? view,
        IReadOnlyList<MemberReport> reports
    )
    {
        MemberReport? report = reports.FirstOrDefault(each => each.Node == member.Id);
        PeerStatus? peer = status.Peers.FirstOrDefault(each => each.Node == member.Id);
        bool responds =
            member.Id == status.Node
            || report?.Known is not null
            || (view?.Find(member.Id) is null && status.Leader is not null && peer?.Link is { IsConnected: true });
        string name = MemberWatch.NameOf(member.Id, reports) ?? peer?.Address?.ToString() ?? member.Id.ToString();
        return new MemberFacts(member, name, responds, report?.Vitals);
    }

    private bool IsCovered(GroupActor group) =>
        group.Id != GroupRegistry.First
        && group.Id != pageGroup
        && !IsInTransition(group)
        && group.View is { Removed: null } and ({ Role: Role.Leader } or { Leader: null })
        && (group.View.Membership.Contains(runtime.Identity.Node) || runtime.IsMissingSinceRecovery(group));

    // A database that is being created or dropped has no leader for a moment.
    private bool IsInTransition(GroupActor group) =>
        GroupNames.IsAssigned(group.Id)
        && (
            runtime.IsDeleted(group.Id)
            || (
                group is { View.Leader: null, Applied.Value: <= 1 }
                && group.Fitness.LeaderState.AgeAt(runtime.Clock.Now) < GroupFitness.Limit
            )
        );

    // Returns null if another node has become the group's leader meanwhile.
    private async Task<GroupFacts?> DescribeAsync(GroupActor group) =>
        await QueryAsync(group) is { View: var view } progress ? progress.ToFacts(group.Id, view)
        : IsCovered(group) ? new GroupFacts(group.Id, null)
        : null;

    private Task<GroupProgress?> QueryAsync(GroupActor group) =>
        _views.GetValue(group, each => new LeaderView(each, leaders, runtime.Clock.Time)).GetAsync();
}
