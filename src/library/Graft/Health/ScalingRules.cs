using Graft.Network;

namespace Graft;

/// <summary>Checks that the cluster has followed a change in the number of nodes or groups.</summary>
internal static class ScalingRules
{
    /// <summary>The ID of the unresponsive voter that keeps a new node from being promoted.</summary>
    internal static readonly Fact SilentVoter = new("silent-voter");

    /// <summary>The groups that the node declares but the cluster doesn't have, with the reason.</summary>
    internal static readonly Fact AwaitedGroups = new("awaited-groups");

    internal static readonly ConditionKind PromotionWaits = new(
        "promotion-waits",
        HealthQuestion.Write,
        "A new node has caught up, but doesn't become a voter while another voter is down.",
        "Start that voter, or remove it if it is lost."
    );

    internal static readonly ConditionKind UnlistedVoter = new(
        "unlisted-voter",
        HealthQuestion.Write,
        "A voter's `Peers` list omits another voter, or a voter is down and a node expects fewer voters.",
        "Add the voter to every `Peers` list and start it, or finish "
            + "[scaling down](../library/bootstrap.md#scale-down)."
    );

    internal static readonly ConditionKind GroupAwaited = new(
        "group-awaited",
        HealthQuestion.Write,
        "A node declares a group that the cluster has not created yet.",
        "Finish the rollout of the release that declares the group."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [PromotionWaits, UnlistedVoter, GroupAwaited]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<ClusterFacts.Report> reports = facts.Reports;
        foreach ((MemberFacts member, NodeVitals vitals) in reports)
        {
            if (AwaitedGroups.Text(vitals) is { } awaited)
            {
                string reason = $"{member.Name} is waiting for the creation of {awaited}";
                yield return GroupAwaited.Warning(reason).Announced(reason).On(member);
            }

            if (SilentVoter.Text(vitals) is { } id && !member.Member.IsVoter)
            {
                string name = facts.Members.FirstOrDefault(each => $"{each.Id}" == id)?.Name ?? id;
                string reason = $"{member.Name} becomes a voter once {name} responds or is removed";
                yield return PromotionWaits
                    .Warning(reason, $"if {name} is lost, remove it:", $"graft member remove {id}{facts.CommandSuffix}")
                    .Announced(reason)
                    .On(member);
            }
        }

        foreach (MemberFacts voter in facts.Members.Where(static each => each.Member.IsVoter))
        {
            if (
                facts.Default.View is { } view
                && view.Find(voter.Id) is { } seen
                && reports.Find(each => Omits(each, voter, seen, view)) is { } report
            )
            {
                string reason = voter.IsUp
                    ? $"{voter.Name} is a voter, but the Peers option of {report.Member.Name} doesn't list it"
                    : $"{voter.Name} is down and still a voter, but {report.Member.Name} expects fewer voters";
                yield return UnlistedVoter
                    .Warning(
                        reason,
                        $"{(voter.IsUp ? "list the voter" : "start the voter and list it")} in every node's Peers, "
                            + "or remove it:",
                        $"graft member remove {MemberText.Unique(view, seen)}{facts.CommandSuffix}"
                    )
                    .Announced(reason)
                    .On(voter);
            }
        }
    }

    // A running voter is reported only on certain evidence, because DNS names and aliases don't identify it.
    private static bool Omits(ClusterFacts.Report report, MemberFacts voter, MemberView seen, MembersView view) =>
        PeerList.Of(report.Vitals) is { } list
        && (
            voter.IsUp
                ? report.Member.Member.IsVoter && report.Member.Id != voter.Id && list.Omits(seen, view)
                : list.MayOmit(seen, view)
        );
}
