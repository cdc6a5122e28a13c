using Graft.Network;

namespace Graft;

/// <summary>Whether each node still has its data files.</summary>
internal static class FileRules
{
    internal static readonly Fact LostLog = new("lost-log");
    internal static readonly Fact LostSnapshot = new("lost-snapshot");
    internal static readonly Fact LostState = new("lost-state");
    internal static readonly Fact LostLock = new("lost-lock");

    internal static readonly ConditionKind DataFiles = new(
        "data-files",
        HealthQuestion.Restart,
        "A node's log, identity or newest snapshot was deleted or replaced, or the node can't open these files.",
        "Don't restart the node while it replaces a snapshot. A node that loses its log stops: "
            + "[replace it](replace-a-machine.md)."
    );

    internal static readonly ConditionKind StateFiles = new(
        "state-files",
        HealthQuestion.Write,
        "A node's database files or its lock file were deleted or replaced.",
        "Restart the node, which rebuilds the files from its snapshot and log."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [DataFiles, StateFiles]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            if (LostLog.Text(vitals) is { } failure)
            {
                yield return DataFiles.Failing($"the storage of {member.Name} has failed", failure).Disabling(member);
            }
            else if (LostLog.WhyUnknown(vitals) is { } error)
            {
                yield return DataFiles
                    .Unknown(
                        $"{member.Name} can't check its data files, so it may not start again",
                        $"{error}. Check the disk, and the permissions of the data directory"
                    )
                    .Disabling(member);
            }
            else if (LostSnapshot.Text(vitals) is { } snapshot)
            {
                yield return DataFiles
                    .Failing(
                        $"{member.Name} has lost its newest snapshot, and may lose its data in a restart",
                        $"{snapshot}. Wait until the node has taken another one, which may require a new write"
                    )
                    .Disabling(member);
            }

            if (LostState.Text(vitals) is { } state)
            {
                yield return StateFiles
                    .Failing(
                        $"{member.Name} has lost a database file",
                        $"{state}. Restart the node, which rebuilds the database from its snapshot and log"
                    )
                    .Disabling(member);
            }
            else if (LostLock.Text(vitals) is { } change)
            {
                yield return StateFiles
                    .Warning(
                        $"nothing prevents a second process from using the data directory of {member.Name}",
                        $"{change}. Restart the node"
                    )
                    .On(member);
            }
        }
    }
}
