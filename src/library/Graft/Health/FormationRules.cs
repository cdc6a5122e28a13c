using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Checks that the nodes for which a new cluster was configured have joined.</summary>
internal static class FormationRules
{
    /// <summary>The number of voters that the first node requires before it accepts writes.</summary>
    internal static readonly Fact VotersMin = new("voters-min");

    /// <summary>The number of nodes in the first node's peer list, until all have joined.</summary>
    internal static readonly Fact Listed = new("listed-nodes");

    internal static readonly ConditionKind Forming = new(
        "forming",
        HealthQuestion.Write,
        "A new cluster rejects writes until a majority of its listed nodes are voters. If it accepts writes and a "
            + "listed node is still missing, this only warns.",
        "Start the other nodes, or read their logs."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Forming]);

    internal static int CountJoined(Membership members) =>
        members.Members.ToArray().Count(static member => member.Role is MemberRole.Voter or MemberRole.Learner);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        int joined = CountJoined(facts.Membership);
        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            if (
                VotersMin.Number(vitals) is { } required
                && facts.Groups.Exists(group => group.View?.Membership.IncomingVoters.Length < required)
            )
            {
                yield return Forming
                    .Failing(
                        $"the new cluster accepts no writes until {required} nodes are voters",
                        "start the other nodes, or read their logs"
                    )
                    .UnfitToLead(member);
            }
            else if (Listed.Number(vitals) is { } listed && joined < listed)
            {
                string reason = $"only {joined} of the {listed} nodes that {member.Name} lists joined the cluster";
                yield return Forming
                    .Warning(reason, $"start the other nodes, or restart {member.Name} without them in its list")
                    .Announced(reason)
                    .On(member);
            }
        }
    }
}
