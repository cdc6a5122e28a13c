using Graft.Network;

namespace Graft;

/// <summary>Checks that the members can take snapshots.</summary>
internal static class SnapshotRules
{
    /// <summary>The first of a node's groups whose last snapshot failed, and the exception.</summary>
    internal static readonly Fact Failure = new("snapshot-failure");

    // This must not block restarts, because the remedy is often to deploy corrected code.
    internal static readonly ConditionKind Snapshots = new(
        "snapshot",
        HealthQuestion.Restore,
        "A node's last snapshot failed, so its log keeps growing, and backups that need a snapshot fail.",
        "Fix the cause of [the exception](../library/snapshots.md#failed-snapshots). The node keeps retrying."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Snapshots]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            if (Failure.Text(vitals) is { } failure)
            {
                yield return Snapshots
                    .Failing(
                        $"{member.Name} fails to take snapshots, so its log keeps growing",
                        $"{failure.TrimEnd('.')}. Fix the cause of this exception; the node keeps retrying"
                    )
                    .On(member);
            }
        }
    }
}
