using Graft.Network;

namespace Graft;

/// <summary>Checks that a cluster without an archive has a recent backup.</summary>
internal static class BackupRules
{
    internal static readonly ConditionKind Backup = new(
        "backup",
        HealthQuestion.Restore,
        "The cluster has no archive, and no backup from the last two days.",
        "[Make a backup](backup.md)."
    );

    /// <summary>The named database whose last backup, or else whose creation, is the oldest.</summary>
    internal static readonly Fact OldestDatabase = new("backup-oldest-database");

    /// <summary>The time since that database's last backup, or else since its creation.</summary>
    internal static readonly Fact OldestTicks = new("backup-oldest-age");

    internal static readonly RuleSet Rules = new(static facts => Evaluate(facts).Concat(OfNamed(facts)), [Backup]);

    /// <summary>Returns the latest backup's age by the clock of the node that recorded it, or null if none.</summary>
    internal static TimeSpan? FindAge(List<NodeVitals> nodes)
    {
        TimeSpan? least = null;
        foreach (NodeVitals vitals in nodes)
        {
            if (vitals is { BackupAt: { } at, Clock: { } now } && !(now - at >= least))
            {
                least = now - at;
            }
        }

        return least;
    }

    // A node misses the backups that are made while it is down, so the best report counts.
    private static IEnumerable<Condition> OfNamed(ClusterFacts facts)
    {
        if (
            facts.Vitals.FindAll(static each => OldestTicks.Number(each) is not null) is [_, ..] nodes
            && nodes.TrueForAll(static each => each.Archive.Length == 0)
            && nodes.MinBy(OldestTicks.Number) is var best
            && new TimeSpan(OldestTicks.Number(best) ?? 0) is var age
            && age > facts.BackupAgeMax
        )
        {
            string? name = OldestDatabase.Text(best);
            yield return Backup.Warning(
                $"database {name} has not been backed up for {Durations.Roughly(age)}",
                "each database needs its own backups, unless the cluster has an archive",
                $"graft backup FILE --database {name}{facts.CommandSuffix}"
            );
        }
    }

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<NodeVitals> nodes = facts.Vitals;
        TimeSpan? age = FindAge(nodes);
        bool isArchived = nodes.Exists(each =>
            each.Archive.Length > 0 && (ArchiveVerdict.ArchivesProgram(each) || !facts.HasProgram)
        );
        if (
            facts.BackupAgeMax is not { } limit
            || nodes.Count == 0
            || isArchived
            || (age is null && facts.Age <= limit)
        )
        {
            yield break;
        }

        // A backup isn't announced by embedded nodes, or to members that are down.
        string silent = age <= limit ? "" : MemberText.Names(facts.Members.Where(static each => each.Vitals is null));
        string reason = (age, silent) switch
        {
            ({ } past, "") => $"last backup {Durations.Roughly(past)} ago",
            ({ } past, _) =>
                $"last known backup {Durations.Roughly(past)} ago; a later one may be recorded on {silent}",
            (null, "") => "no node has a record of a backup",
            (null, _) => $"the time of the last backup is unknown; it may be recorded on {silent}",
        };
        yield return age <= limit
            ? Backup.Ok(reason)
            : Backup.Warning(
                reason,
                $"make a backup. The last backup should be no older than {Durations.Roughly(limit)}; "
                    + "use --backup-age to change this limit",
                nodes.Exists(static each => each.ProgramRoots.Length > 0)
                    ? $"graft backup --all DIRECTORY{facts.CommandSuffix}"
                    : $"graft backup FILE{facts.CommandSuffix}"
            );
    }
}
