using Graft.Network;

namespace Graft;

/// <summary>Finds the ways in which an application's other Raft groups are worse off than the default group.</summary>
internal static class GroupRules
{
    internal static readonly ConditionKind Leaderless = new(
        "group-no-leader",
        HealthQuestion.Write,
        "A group other than the default group has no leader with a quorum.",
        "Start the nodes that are down, and make sure that every node hosts the group."
    );

    internal static readonly ConditionKind Voters = new(
        "group-voters",
        HealthQuestion.Write,
        "A group other than the default group has an unresponsive voter, has a member that isn't in the default "
            + "group, or tolerates fewer failures than the default group.",
        "Make sure that the voter is running and hosts the group, remove the extra member, or add voters to the group."
    );

    internal static readonly ConditionKind Pending = new(
        "membership-pending",
        HealthQuestion.Write,
        "A membership change has not reached all groups yet.",
        "Keep removed nodes running, and fix the cause that is named. The opposite change cancels the pending one."
    );

    /// <summary>See <see cref="NodeStatus.PendingMembershipChange"/>.</summary>
    internal static readonly Fact PendingChange = new("membership-pending");

    /// <summary>The IDs of the members that a new node is replacing, separated by commas.</summary>
    internal static readonly Fact Replaced = new("replaced-members");

    internal static readonly RuleSet Rules = new(
        static facts => FindPending(facts).Concat(Evaluate(facts)),
        [Leaderless, Voters, Pending]
    );

    /// <summary>Returns the name of a node that has replaced a member only in the default group so far.</summary>
    internal static string? FindReplacing(ClusterFacts facts) =>
        facts
            .Others.SelectMany(static group => group.View?.Members ?? [])
            .Where(member => facts.Default.View is { } view && view.Find(member.Node) is null)
            .Select(member => FindSuccessor(facts, member))
            .FirstOrDefault(static name => name is not null);

    private static string? FindSuccessor(ClusterFacts facts, MemberView member) =>
        facts.Reports.Find(each => Replaced.Text(each.Vitals)?.Split(',').Contains($"{member.Node}") == true)
            is { } successor
            ? successor.Member.Name
            : null;

    // A follower's record may be outdated, so only the leader's counts.
    private static IEnumerable<Condition> FindPending(ClusterFacts facts)
    {
        if (facts.Default.View is not { } view || facts.Find(view.Leader)?.Vitals is not { } leader)
        {
            yield break;
        }

        if (PendingChange.Text(leader) is { } reason)
        {
            yield return Pending.Failing(reason, "the cluster keeps trying; keep removed nodes running until then") with
            {
                Summary = reason,
                Hint = "keep removed nodes running until the membership change is complete",
            };
        }
    }

    // Groups with the same problem share a condition, so the number of conditions depends on the number of nodes and
    // not on the number of groups.
    private static IEnumerable<Condition> Evaluate(ClusterFacts facts) =>
        facts.Others.Count == 0 || facts.Default.View is not { } view
            ? []
            : facts
                .Others.SelectMany(group =>
                    Compare(facts, view, group.View).Select(found => found with { Groups = [group.Id] })
                )
                .GroupBy(static found => found.Reason, StringComparer.Ordinal)
                .Select(same =>
                    Complete(same.First() with { Groups = [.. same.SelectMany(static each => each.Groups)] }, facts)
                );

    private static Condition Complete(Condition found, ClusterFacts facts)
    {
        string reason = $"{MemberText.Groups(found.Groups, facts.FindGroupName)}: {found.Reason}";
        string command = found.Command + facts.CommandSuffix;
        return found with { Reason = reason, Summary = reason, Command = command, Hint = $"{found.Remedy}: {command}" };
    }

    private static Condition WithoutQuorum() =>
        Leaderless.Failing(
            "no leader with a quorum responds, so writes fail",
            "start the nodes that are down, make sure that every node hosts these groups, and check again",
            "graft status"
        );

    // Uses the ID, because a replacement may have the same name and address. A new node replaces its predecessor in the
    // default group first, and then in the others.
    private static Condition DescribeExtraMember(ClusterFacts facts, MemberView member) =>
        FindSuccessor(facts, member) is { } successor
            ? Voters.Warning(
                $"{successor} is still replacing {member.Node}",
                "keep the other nodes running until the new node is ready, and check again",
                "graft status"
            )
            : Voters.Failing(
                $"{member.Node} is still a member, but is not in the default group",
                "remove the member from the remaining groups",
                $"graft member remove {member.Node}"
            );

    private static List<Condition> Compare(ClusterFacts facts, MembersView view, MembersView? group)
    {
        if (group is null)
        {
            return [WithoutQuorum()];
        }

        var count = VoterCount.Of(group);
        List<Condition> found = count.HasQuorum ? [] : [WithoutQuorum()];
        foreach (MemberView member in group.Members)
        {
            if (view.Find(member.Node) is not { } known)
            {
                found.Add(DescribeExtraMember(facts, member));
            }
            else if (member.Member.IsVoter && !group.IsUp(member) && (view.IsUp(known) || !known.Member.IsVoter))
            {
                found.Add(
                    Voters.Failing(
                        $"the voter {MemberText.Unique(view, known)} is not responding",
                        "make sure that the node is running and hosts these groups, and check again",
                        "graft status"
                    )
                );
            }
        }

        // An application may deliberately keep a group on fewer nodes, but one that tolerates no failure is at risk.
        if (found.Count == 0 && count.Spare < VoterCount.Of(view).Spare)
        {
            found.Add(
                Voters.In(
                    count.Spare == 0 ? ConditionState.Failing : ConditionState.Warning,
                    $"{count.Up}/{Words.Count(count.Voters, "voter")} up, "
                        + $"tolerates {Words.Count(count.Spare, "failure")}",
                    "wait for new nodes to join these groups, or add voters to them, and check again",
                    "graft status"
                )
            );
        }

        return found;
    }
}
