using Graft.Network;

namespace Graft;

/// <summary>Whether each node still has its data files.</summary>
internal static class FileRules
{
    internal static readonly Fact LostLog = new("lost-log");
    internal static readonly Fact LostSnapshot = new("lost-snapshot");
    internal static readonly Fact LostState = new("lost-state");
    internal static readonly Fact LostLock = new("lost-lock");
    internal static readonly Fact DamagedLog = new("damaged-log");
    internal static readonly Fact Obstacle = new("file-obstacle");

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

    internal static readonly ConditionKind DataDirectory = new(
        "data-directory",
        HealthQuestion.Restart,
        "A node can't create or reopen files in its data directory, and will fail when it next needs to.",
        "Check the permissions, free inodes (`df -i`), quotas, and whether the file system is read-only."
    );

    internal static readonly ConditionKind LogDamage = new(
        "log-damage",
        HealthQuestion.Restart,
        "A node's log no longer contains what the node wrote.",
        "Make a backup. Then restart the node while the others are up, or [replace it](replace-a-machine.md)."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [DataFiles, DataDirectory, LogDamage, StateFiles]);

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

            if (Obstacle.Text(vitals) is { } obstacle)
            {
                yield return DataDirectory
                    .Failing(
                        $"{member.Name} can't create or reopen its data files",
                        $"{obstacle}. Check the permissions, free inodes (df -i), quotas and mount options"
                    )
                    .Disabling(member);
            }

            if (DamagedLog.Text(vitals) is { } damage)
            {
                yield return LogDamage
                    .Failing(
                        $"the log of {member.Name} is corrupt, so the node may lose data in a restart",
                        $"{damage}. Make a backup now. After a restart, the node needs other members to repair its log"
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
