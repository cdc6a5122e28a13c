using Graft.Consensus;
using Graft.Network;
using Graft.Run;

namespace Graft.Cli;

/// <summary>Passes what this command has collected to <see cref="HealthReport.Evaluate"/>.</summary>
internal static class ClusterHealth
{
    internal static HealthReport Of(MembersView view, MemberHealth vitals, string commandSuffix = "") =>
        HealthReport.Evaluate(FactsOf(view, vitals) with { CommandSuffix = commandSuffix });

    internal static HealthReport Of(LeaderlessView view, string commandSuffix = "")
    {
        MemberFacts[] members =
        [
            .. view.Members.Select(static row => new MemberFacts(
                row.Member,
                row.DisplayName,
                row.Answer is not null,
                null
            )
            {
                Applied = row.Answer?.Applied,
            }),
        ];
        var group = new GroupFacts(GraftNode.DefaultGroup, null);
        return HealthReport.Evaluate(new(view.Seen.Membership, members, group) { CommandSuffix = commandSuffix });
    }

    internal static ClusterFacts FactsOf(MembersView view, MemberHealth vitals)
    {
        var facts = ClusterFacts.Derive(
            view.Membership,
            Group(GraftNode.DefaultGroup, view) with
            {
                IsLagUnknown = vitals.IsLagUnknown,
            },
            vitals.Pages is { } pages ? Group(ProgramNode.Pages, pages) : null,
            Observe
        );
        return facts with
        {
            Others = vitals.Groups.Led.Count + vitals.Groups.Leaderless.Count == 0 ? [] : ListOthers(),
            FindGroupName = vitals.Groups.FindName,
            WhyGroupsUnknown = vitals.WhyGroupsUnknown,
        };

        MemberFacts Observe(Member member)
        {
            NodeVitals? own = vitals.Find(member.Id);
            return new MemberFacts(member, member.Id.ToString(), IsUp: own is not null, own)
            {
                IsOutOfReach = own is null && !vitals.Unreported.Any(each => each.Node == member.Id),
            };
        }

        GroupFacts Group(GroupId id, MembersView? seen) =>
            vitals.Lagging.FirstOrDefault(group => group.Id == id) ?? new GroupFacts(id, seen);

        GroupFacts[] ListOthers() =>
            [
                .. vitals.Groups.Leaderless.Select(id => Group(id, null)),
                .. vitals.Groups.Led.Select(row => Group(row.Id, row.View)),
            ];
    }

    /// <summary>Formats the verdict and the fault tolerance as a line.</summary>
    internal static string Headline(HealthReport health) =>
        $"{health.Word}  {Detail(health, showsTolerance: health.Word is "HEALTHY" or "DEGRADED")}";

    /// <summary>Counts the voters, and the members and groups that have problems.</summary>
    internal static string Detail(HealthReport health, bool showsTolerance)
    {
        string voters =
            $"{health.Up}/{Words.Count(health.Voters, "voter")} up, "
            + (showsTolerance ? $"tolerates {Words.Count(health.CanLose, "failure")}" : $"{health.Needed} needed");
        return health.Passes ? voters : voters + DescribeProblems(health);
    }

    /// <summary>Returns whether <see cref="Detail"/> counts a condition's member as reporting errors.</summary>
    internal static bool IsMemberError(Condition condition) =>
        condition is { FailsCheck: true, IsLimitedToDatabases: false }
        && (
            condition.Kind == StateRules.Trouble
            || condition.Kind == StateRules.Blocked
            || condition.Kind == MachineRules.Disk
        );

    private static string DescribeProblems(HealthReport health)
    {
        int members = health.Conditions.Where(IsMemberError).DistinctBy(static each => each.Node).Count();
        int groups = health
            .Conditions.Where(static each => each.FailsCheck)
            .SelectMany(static each => each.Groups)
            .Distinct()
            .Count();
        return (members == 0 ? "" : $", {members} reporting errors")
            + (health.Fails(QuorumRules.LaggingQuorum) ? ", writes wait for a lagging voter" : "")
            + (health.Fails(QuorumRules.Unwritable) && health.Word == "DEGRADED" ? ", writes fail" : "")
            + (health.Conditions.Any(static each => each.IsLimitedToDatabases) ? ", writes to a database wait" : "")
            + (groups == 0 ? "" : $", problems in {Words.Count(groups, "group")}");
    }
}
