using Graft.Network;

namespace Graft;

/// <summary>Reports the facts that couldn't be collected, so that their absence doesn't pass for health.</summary>
internal static class EvidenceRules
{
    internal static readonly ConditionKind Gap = new(
        "health-unknown",
        HealthQuestion.Write,
        "A member sent no health report, or a leader didn't report the voters' progress.",
        "Check again. If this persists, check the network and the nodes' logs."
    );

    internal static readonly ConditionKind GroupsUnknown = new(
        "groups-unknown",
        HealthQuestion.Write,
        "No member listed the application's Raft groups.",
        "Run the command from a machine that can connect to the leader."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Gap, GroupsUnknown]);

    private const string Retry = "check again; if this persists, check the network and the nodes' logs";

    /// <summary>Returns whether a report has only the library's facts, because its server isn't up yet.</summary>
    internal static bool IsStarting(NodeVitals? vitals) => vitals is { Version: "" } && vitals.Facts != FactSet.Empty;

    /// <summary>Returns the condition for missing evidence about the voters, or null if there is none.</summary>
    /// <param name="facts">The cluster.</param>
    /// <param name="except">A member whose state doesn't matter.</param>
    internal static Condition? OfVoters(ClusterFacts facts, MemberFacts? except = null) =>
        FindGap(facts, [.. facts.Members.Where(member => member.Member.IsVoter && member != except)]) is { } gap
            ? Gap.Unknown($"the fault tolerance can't be verified: {gap}", Retry) with
            {
                Summary = gap,
                Hint = "",
            }
            : null;

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        if (facts.Default.View is null && !facts.HearsLeader)
        {
            yield break;
        }

        if (OfVoters(facts) is { } gap)
        {
            yield return gap;
        }

        List<MemberFacts> silent = [.. facts.Members.Where(static member => member is { IsUp: true, Vitals: null })];
        foreach (MemberFacts member in silent.Where(static member => !OwesReport(member)))
        {
            yield return Gap.Warning($"failed to get a health report from {member.Name}", Retry).On(member);
        }

        if (facts.WhyGroupsUnknown is { } reason)
        {
            Condition unknown = GroupsUnknown.Unknown(
                $"the state of any groups other than the default group is unknown: {reason}",
                StateRules.AreAllHalted(facts)
                    ? "a halted node can't list the groups, so check again once a node has resumed"
                    : "run this command from a machine that can connect to the leader"
            );
            yield return unknown with
            {
                Summary = $"the state of any other groups is unknown: {reason}",
                Hint = "",
            };
        }
    }

    private static bool OwesReport(MemberFacts member) =>
        member is { IsUp: true, Vitals: null, Member.IsVoter: true, IsOutOfReach: false };

    private static string? FindGap(ClusterFacts facts, List<MemberFacts> voters)
    {
        List<MemberFacts> unreported = voters.FindAll(OwesReport);
        List<GroupFacts> unverified = facts.Groups.FindAll(static group => group.Unverified.Count > 0);
        MemberFacts? slow = voters.Find(member =>
            member.IsUp && unverified.Exists(group => group.Unverified.Contains(member.Id))
        );
        ClusterFacts.Report? starting = facts.Reports.Find(each =>
            voters.Contains(each.Member) && IsStarting(each.Vitals)
        );
        return facts.Default.View is null ? "the leader didn't report the members' progress"
            : unreported.Count > 0 ? $"no health report from {MemberText.Names(unreported)}"
            : facts.Pages is { View: null } || facts.Groups.Exists(static group => group.IsLagUnknown)
                ? "the replication lag is unknown"
            : starting is not null ? $"{starting.Member.Name} is still starting"
            : slow is not null ? $"{slow.Name} hasn't acknowledged the latest entries yet"
            : null;
    }
}
