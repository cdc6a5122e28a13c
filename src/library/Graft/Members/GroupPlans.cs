using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The dry run of a membership change in the groups other than the default group.</summary>
/// <param name="Planned">The plan of each group that needs the change.</param>
/// <param name="Unplanned">The groups that may need the change, but whose leader didn't respond.</param>
internal sealed record GroupPlans(
    IReadOnlyList<(GroupId Group, MembersPlan Plan)> Planned,
    IReadOnlyList<GroupId> Unplanned
)
{
    internal bool IsEmpty => Planned.Count + Unplanned.Count == 0;

    /// <summary>The plans that are refused for a reason that waiting doesn't remove.</summary>
    internal (GroupId Group, MembersPlan Plan)[] Refused =>
        [
            .. Planned.Where(static each =>
                each.Plan.Refusal
                    is not (
                        MembershipRefusal.None
                        or MembershipRefusal.ChangeInProgress
                        or MembershipRefusal.NoOwnTermCommit
                        or MembershipRefusal.TransferInProgress
                        or MembershipRefusal.Overloaded
                        or MembershipRefusal.NotCaughtUp
                        // The reconciler supplies the address that the default group has.
                        or MembershipRefusal.NoAddress
                        // The group made part of the change after its members were listed.
                        or MembershipRefusal.AlreadyMember
                        or MembershipRefusal.NotMember
                        or MembershipRefusal.NotLearner
                        or MembershipRefusal.NotVoter
                    )
            ),
        ];

    /// <summary>Has each group's leader check its part of a change.</summary>
    internal static async Task<GroupPlans> QueryAsync(
        ClusterRoutes routes,
        IEnumerable<GroupId> groups,
        MembersRequest request,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        List<(GroupId Group, MembersPlan? Plan, bool IsKnown)> all = [];
        foreach (GroupId[] batch in groups.Chunk(ClusterRoutes.ConcurrentGroupsMax))
        {
            all.AddRange(await ContextTasks.WhenAllAsync(batch.Select(PlanAsync)));
        }

        return new GroupPlans(
            [.. all.Where(static each => each.Plan is not null).Select(static each => (each.Group, each.Plan!))],
            [.. all.Where(static each => !each.IsKnown).Select(static each => each.Group)]
        );

        async Task<(GroupId, MembersPlan?, bool)> PlanAsync(GroupId group)
        {
            Roster roster = routes.RosterOf(group);
            try
            {
                Membership members = (await roster.ListAsync(routes.TimeoutOf(deadline), cancellation)).Membership;
                MembersPlan? plan = MembershipSteps.IsNeeded(request, members)
                    ? await roster.PlanAsync(
                        MembershipSteps.Narrow(request, members),
                        routes.TimeoutOf(deadline),
                        cancellation
                    )
                    : null;
                return (group, plan, true);
            }
            catch (GraftException)
            {
                return (group, null, false);
            }
        }
    }
}
