using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Checks the nodes' releases, and the progress of a rolling upgrade.</summary>
internal static class VersionRules
{
    internal static readonly ConditionKind Versions = new(
        "versions",
        HealthQuestion.Write,
        "The nodes run different releases.",
        "Finish the [upgrade](upgrade.md)."
    );

    internal static readonly ConditionKind Library = new(
        "library",
        HealthQuestion.Write,
        "A node's SQLite version or SQL rules differ from the cluster's.",
        "Finish the [upgrade](upgrade.md)."
    );

    internal static readonly ConditionKind OlderRelease = new(
        "older-release",
        HealthQuestion.Write,
        "A member's release is too old to share a cluster with the upgraded nodes, which refuse its connections.",
        "[Upgrade](upgrade.md) through the release that the message names, or stop all nodes and upgrade them together."
    );

    internal static readonly ConditionKind Upgrade = new(
        "upgrade",
        HealthQuestion.Restart,
        "The `graft` command is newer than at least one node, and the cluster isn't ready for a rolling upgrade.",
        "Resolve the other conditions first, or take the step that the message names."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Versions, Library, OlderRelease, Upgrade]);

    private const string Help = "graft help upgrade";

    // The IDs of the members that a node refuses, separated by commas.
    private static readonly Fact Refused = new("older-peers");

    /// <summary>Adds the members that a node refuses for their release to its health report.</summary>
    internal static NodeVitals AddRefused(NodeVitals vitals, IEnumerable<NodeId> members) =>
        Refused.Set(vitals, string.Join(',', members) is { Length: > 0 } ids ? ids : null);

    /// <summary>Returns whether any node refuses a member for its release.</summary>
    internal static bool IsRefused(ClusterFacts facts, NodeId member) =>
        facts.Vitals.Exists(each => Refused.Text(each)?.Split(',').Contains($"{member}") == true);

    /// <summary>Says whether the cluster can be upgraded, and for how long a rollback remains possible.</summary>
    /// <param name="facts">The cluster.</param>
    /// <param name="isSound">Whether no condition fails the check, and the cluster tolerates a failure.</param>
    internal static IEnumerable<Condition> EvaluateUpgrade(ClusterFacts facts, bool isSound)
    {
        string offered = facts.OfferedVersion;
        List<ClusterFacts.Report> older = FindOlder(facts, offered);
        if (older.Count == 0)
        {
            yield break;
        }

        // Only a starting server and an embedded node of an old release report no version.
        List<ClusterFacts.Report> tooOld =
        [
            .. FindOlder(facts, OldestRelease.Name),
            .. facts.Reports.Where(static each =>
                each.Vitals.Version.Length == 0 && !EvidenceRules.IsStarting(each.Vitals)
            ),
        ];
        if (tooOld.Count > 0)
        {
            yield return Upgrade.Warning(
                $"a rolling upgrade to graft {offered} is not possible yet: it would refuse {MemberText.Names(tooOld)}",
                $"a rolling upgrade must start from {OldestRelease.Name} or later, so {OldestRelease.Advice}",
                Help
            );
            yield break;
        }

        // The switch to new SQL rules doesn't wait for witnesses.
        string last = facts.Reports.Exists(static each => each.Vitals.IsWitness) ? "node other than a witness" : "node";
        int done = facts.Reports.Count - older.Count;
        string after = facts.HasUpgradeSteps ? " after the steps below" : "";

        // An earlier change of the SQLite library or of the SQL rules must finish first.
        bool isSettled = done > 0 || !facts.Reports.Exists(static each => each.Vitals.Library.Length > 0);
        yield return isSound && isSettled && facts.Default.View is { IsChanging: false }
            ? Upgrade.Ok(
                done == 0
                    ? $"the cluster is ready for a rolling upgrade to graft {offered}{after}, one node at a time"
                    : $"the upgrade to graft {offered} can continue{after}: "
                        + $"{done} of {facts.Reports.Count} nodes upgraded",
                $"until the last {last} is upgraded, "
                    + $"you can roll back by reinstalling graft {older[0].Vitals.Version}. "
                    + "After that, the only way to roll back is to restore a backup, so make one now",
                Help
            )
            : Upgrade.Warning(
                $"don't upgrade any node to graft {offered} yet",
                "while one node restarts, the others must be healthy and form a quorum. "
                    + "Resolve the findings above first",
                Help
            );
    }

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        // A starting server doesn't report its version yet.
        List<ClusterFacts.Report> known = facts.Reports.FindAll(static each => each.Vitals.Version.Length > 0);
        if (known.Exists(each => each.Vitals.Version != known[0].Vitals.Version))
        {
            yield return Versions.Warning(
                "nodes run different versions: "
                    + string.Join(", ", known.Select(static each => $"{each.Member.Name} {each.Vitals.Version}")),
                "this is expected during a rolling upgrade; upgrade the remaining nodes"
            );
        }
        else if (known.Count > 0)
        {
            yield return Versions.Ok($"all nodes run graft {known[0].Vitals.Version}");
        }

        foreach (MemberFacts member in facts.Members.Where(each => IsRefused(facts, each.Id)))
        {
            string reason = $"{member.Name} runs a release before {OldestRelease.Name}, so upgraded nodes refuse it";
            yield return OlderRelease.Failing(reason, OldestRelease.Advice, Help).Unreliable(member) with
            {
                Summary = reason,
                Hint = $"{OldestRelease.Advice}: {Help}",
            };
        }

        foreach (
            IGrouping<string, ClusterFacts.Report> same in facts
                .Reports.Where(static each => each.Vitals.Library.Length > 0)
                .GroupBy(static each => each.Vitals.Library, StringComparer.Ordinal)
        )
        {
            string reason = $"{MemberText.Names(same)}: {same.Key}";
            (MemberFacts first, NodeVitals vitals) = same.First();
            yield return vitals.ExecutorProblem.Length > 0
                ? Library.Warning(reason).On(first)
                : Library
                    .Warning(
                        reason,
                        "this is expected during a rolling upgrade; the cluster still accepts writes",
                        Help
                    )
                    .Announced($"{first.Name} is waiting for other nodes to run the same SQLite version and SQL rules")
                    .On(first);
        }
    }

    /// <summary>Returns the members that report an earlier release than the given one.</summary>
    internal static List<ClusterFacts.Report> FindOlder(ClusterFacts facts, string release) =>
        facts.Reports.FindAll(each =>
            Version.TryParse(each.Vitals.Version, out Version? runs)
            && Version.TryParse(release, out Version? other)
            && runs < other
        );
}
