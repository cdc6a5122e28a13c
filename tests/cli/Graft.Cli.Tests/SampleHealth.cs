using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Builds the facts of made-up clusters, and shows them as <c>graft doctor</c> does.</summary>
internal static class SampleHealth
{
    /// <summary>Returns voters that are up and have caught up, with the given reports. The first one leads.</summary>
    internal static ClusterFacts Facts(string names, params NodeVitals[] nodes)
    {
        MembersView view = ReplicationProgressTests.View(7, 7);
        MemberView[] members =
        [
            .. nodes.Select(
                (node, i) =>
                    view.Members[0] with
                    {
                        Member = new Member(new NodeId((ulong)i + 1), MemberRole.Voter, IsWitness: node.IsWitness),
                        Name = names.Split(' ')[i],
                    }
            ),
        ];
        return ClusterHealth.FactsOf(
            view with
            {
                Members = [.. members],
                Membership = Membership.Of([.. members.Select(static member => member.Member)]),
            },
            new MemberHealth([
                .. nodes.Select((node, i) => new MemberHealth.Row(members[i].Node, NodeVitals.TryRead(node.Encode())!)),
            ])
        );
    }

    /// <summary>Lists the conditions of some rules, or all conditions if no rules are given.</summary>
    internal static Checks Doctor(ClusterFacts facts, params RuleSet[] rules)
    {
        var checks = new Checks();
        checks.Add(
            HealthReport
                .Evaluate(facts)
                .Conditions.Where(each => rules.Length == 0 || rules.Any(set => set.Kinds.Contains(each.Kind)))
        );
        return checks;
    }

    internal static Checks Doctor(MembersView view, string commandSuffix = "") =>
        Doctor(ClusterHealth.FactsOf(view, MemberHealth.None) with { CommandSuffix = commandSuffix });

    internal static string Check(ClusterFacts facts) => StatusCheck.Of(HealthReport.Evaluate(facts)).Summary;

    internal static string Advice(MembersView view, string commandSuffix = "") =>
        ConditionText.Lines(ClusterHealth.Of(view, MemberHealth.None, commandSuffix));

    internal static GroupFacts[] Lagging(MembersView view, ulong node, GroupId? group = null) =>
        [new(group ?? GraftNode.DefaultGroup, view) { Lagging = [new NodeId(node)] }];
}
