using Graft.Network;

namespace Graft;

/// <summary>Whether all restore points in the retention period are readable with the present keys.</summary>
internal static class ArchiveHistoryRules
{
    internal static readonly Fact Loss = new("archive-loss");
    internal static readonly Fact IsUnchecked = new("archive-unchecked");

    /// <summary>The path of a key file that no longer contains the key with which the node encrypts.</summary>
    internal static readonly Fact FileWithoutKey = new("archive-key-missing");

    internal static readonly ConditionKind History = new(
        "archive-history",
        HealthQuestion.Restore,
        "Restore points within the retention period were deleted, are in cold storage, or need a missing key.",
        "Bring the objects or the key back. If that is impossible, run `graft archive snapshot --accept-loss`."
    );

    internal static readonly ConditionKind Key = new(
        "archive-key",
        HealthQuestion.Restore,
        "A node encrypts with a key that is no longer in its key file.",
        "Add the key to the file again. If the key is lost, restart the nodes with a new one."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [History, Key]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            if (FileWithoutKey.Text(vitals) is { } path)
            {
                yield return Key.Failing(
                        $"the archive can't be restored with the key file of {member.Name}",
                        $"{path} no longer contains the key in use. Add that key again, below any new one"
                    )
                    .On(member);
            }
        }

        if (cluster.Reports.Find(static each => Loss.Text(each.Vitals) is not null) is { } report)
        {
            yield return History.Failing(
                $"{report.Member.Name} reports that the archive has lost restore points within the retention period",
                $"{Loss.Text(report.Vitals)} Bring the objects or the key back. Otherwise, accept the loss while all "
                    + "nodes are up",
                $"graft archive snapshot --accept-loss{cluster.CommandSuffix}"
            );
        }
        else if (
            cluster.Vitals.FindAll(static vitals => vitals.ArchiveReadBack > ArchiveReadBack.None) is [_, ..] readers
            && readers.TrueForAll(static vitals => IsUnchecked.Number(vitals) == 1)
        )
        {
            yield return History.Warning(
                "the archive's older restore points aren't checked yet",
                "on a new or upgraded node, this takes a few minutes for a large archive"
            );
        }
    }
}
