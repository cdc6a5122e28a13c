using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Checks that addresses, webhooks and leader priorities work as configured.</summary>
internal static class ConfigurationRules
{
    /// <summary>A member whose advertised address this node can't connect to, and the error.</summary>
    internal static readonly Fact Unreachable = new("unreachable-address");

    internal static readonly ConditionKind OneWayLink = new(
        "one-way-link",
        HealthQuestion.Write,
        "A node can't connect to a voter, although that voter can connect to it. Nodes need both directions.",
        "Correct the firewall, the node's CA file, or the voter's `--advertise`."
    );

    internal static readonly ConditionKind Advertised = new(
        "advertised-address",
        HealthQuestion.Restart,
        "A member is connected through its former address, but can't be reached at the address that it advertises.",
        "Correct that member's `--advertise` or the firewall, before you restart any other node."
    );

    internal static readonly ConditionKind Address = new(
        "address",
        HealthQuestion.Write,
        "Another cluster uses a member's address, or a node is configured to join another cluster.",
        "Stop the stray node, or correct the addresses."
    );

    internal static readonly ConditionKind Webhook = new(
        "webhook",
        HealthQuestion.Write,
        "A webhook is stuck.",
        "`graft webhook list` shows the reason."
    );

    internal static readonly ConditionKind WebhookHost = new(
        "webhook-host",
        HealthQuestion.Write,
        "A webhook's host isn't in a node's list of allowed hosts, so delivery fails while that node is the leader.",
        "Add the host to the node's `--webhook-host`, and restart the node."
    );

    internal static readonly ConditionKind Priority = new(
        "priority",
        HealthQuestion.Write,
        "A [preferred node](leader-priorities.md) is not the leader.",
        "Remove the reported obstacle."
    );

    internal static readonly RuleSet Rules = new(
        Evaluate,
        [Address, OneWayLink, Advertised, Webhook, WebhookHost, Priority]
    );

    /// <summary>Why this node can't connect to a member that is connected to this node.</summary>
    internal static Fact OneWayTo(NodeId member) => new($"one-way-link-{member}");

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts) =>
        OfAddresses(facts.Reports).Concat(OfLinks(facts)).Concat(OfWebhooks(facts)).Concat(OfPriorities(facts.Reports));

    // If either member is down for the leader, that member is the cause, and is already reported.
    private static IEnumerable<Condition> OfLinks(ClusterFacts facts) =>
        from source in facts.Members
        from target in facts.Members
        where source.IsUp && target is { IsUp: true, Member.IsVoter: true } && facts.Default.View is not null
        let error = OneWayTo(target.Id).Text(source.Vitals)
        where error is not null
        select OneWayLink.Failing($"{source.Name} can't send messages to {target.Name}", error).Disabling(source);

    private static IEnumerable<Condition> OfAddresses(List<ClusterFacts.Report> reports)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in reports)
        {
            // This concerns no single member, because the connection ends when either node restarts.
            if (Unreachable.Text(vitals) is { } problem)
            {
                yield return Advertised.Failing(
                    $"{member.Name} wouldn't be able to reconnect to a member after a restart",
                    $"it can't reach {problem.TrimEnd('.')}. Correct that member's --advertise, or the firewall"
                );
            }
        }

        foreach (
            IGrouping<string, ClusterFacts.Report> same in reports
                .Where(static each => each.Vitals.AddressConflict.Length > 0)
                .GroupBy(static each => each.Vitals.AddressConflict, StringComparer.Ordinal)
        )
        {
            yield return Address
                .Warning(
                    $"{MemberText.Names(same)}: {same.Key}",
                    "clients that use only that address may write to either cluster. Stop the node at that address. "
                        + "If that node should be a member of the original cluster, delete its data directory and "
                        + "start it with one of the members as its peer. If the new cluster is intended, remove the "
                        + "lost member from the original cluster"
                )
                .Announced("another cluster is using one of this cluster's addresses")
                .On(same.First().Member);
        }

        foreach (
            (MemberFacts member, NodeVitals vitals) in reports.Where(static each => each.Vitals.OtherCluster.Length > 0)
        )
        {
            yield return Address
                .Warning(
                    $"{member.Name}: {vitals.OtherCluster}",
                    "a node always stays in the cluster that its data belongs to. To join the other cluster, restart "
                        + "the node with a new data directory. To stay in the current cluster, configure the node with "
                        + "that cluster's addresses"
                )
                .Announced($"{member.Name} is configured to join another cluster, but its data belongs to this cluster")
                .On(member);
        }
    }

    private static IEnumerable<Condition> OfWebhooks(ClusterFacts facts)
    {
        if (facts.Vitals.Find(static each => each.WebhookTrouble.Length > 0) is { } stuck)
        {
            string list = $"graft webhook list{facts.CommandSuffix}";
            yield return Webhook.Failing("a webhook is stuck", stuck.WebhookTrouble, list) with
            {
                Hint = "a webhook is stuck; run graft webhook list for details",
            };
        }

        foreach ((MemberFacts member, _) in facts.Reports.Where(static each => each.Vitals.WebhooksNotAllowed > 0))
        {
            yield return WebhookHost
                .Warning(
                    $"{member.Name} may not call the receiver of a webhook",
                    "delivery fails while this node leads; restart the node with --webhook-host"
                )
                .On(member);
        }
    }

    private static IEnumerable<Condition> OfPriorities(List<ClusterFacts.Report> reports)
    {
        List<ClusterFacts.Report> preferred = reports.FindAll(static each => each.Vitals.LeaderPriority > 0);
        if (preferred.Count > 0)
        {
            IEnumerable<string> priorities = preferred
                .OrderByDescending(static each => each.Vitals.LeaderPriority)
                .Select(static each => $"{each.Member.Name} {each.Vitals.LeaderPriority}");
            yield return Priority.Ok($"leader priorities: {string.Join(", ", priorities)}");
        }

        foreach ((MemberFacts member, NodeVitals vitals) in reports)
        {
            if (vitals.LeaderPriorityObstacle.Length > 0)
            {
                yield return Priority
                    .Warning(
                        $"{member.Name} is preferred but is not the leader: {vitals.LeaderPriorityObstacle}",
                        "the current leader keeps serving, and the node takes over automatically once the cause is "
                            + "gone",
                        "graft help leader-priorities"
                    )
                    .On(member);
            }
        }
    }
}
