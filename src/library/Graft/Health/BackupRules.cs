using Graft.Network;

namespace Graft;

/// <summary>Checks that a cluster without an archive has a recent backup of each database.</summary>
internal static class BackupRules
{
    internal static readonly ConditionKind Backup = new(
        "backup",
        HealthQuestion.Restore,
        "The cluster has no archive, and a database has no backup from the last two days.",
        "[Make a backup](backup.md)."
    );

    /// <summary>The named database whose last backup, or else whose creation, is the oldest.</summary>
    internal static readonly Fact OldestDatabase = new("backup-oldest-database");

    /// <summary>The time since that database's last backup, or else since its creation.</summary>
    internal static readonly Fact OldestTicks = new("backup-oldest-age");

    /// <summary>The oldest of the named databases that have never been backed up.</summary>
    internal static readonly Fact UnsavedDatabase = new("backup-unsaved-database");

    /// <summary>The time since that database's creation.</summary>
    internal static readonly Fact UnsavedTicks = new("backup-unsaved-age");

    internal static readonly RuleSet Rules = new(Evaluate, [Backup]);

    /// <summary>Returns the age of the oldest of the databases' last backups; null if the default has none.</summary>
    internal static TimeSpan? FindAge(List<NodeVitals> nodes)
    {
        TimeSpan? age = FindAgeOfDefault(nodes);
        return FindNamed(nodes, OldestDatabase, OldestTicks) is (_, var named) && named > age ? named : age;
    }

    // Each age is measured by the clock of the node that recorded the backup.
    private static TimeSpan? FindAgeOfDefault(List<NodeVitals> nodes)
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

    // A node misses the backups that are made while it is down, so the best report of a node with databases counts.
    private static (string Name, TimeSpan Age)? FindNamed(List<NodeVitals> nodes, Fact name, Fact ticks) =>
        nodes.Where(static each => OldestTicks.Number(each) is not null).MinBy(each => ticks.Number(each) ?? -1)
            is { } best
        && name.Text(best) is { } database
            ? (database, new TimeSpan(ticks.Number(best) ?? 0))
            : null;

    private static Condition? CheckNamed(ClusterFacts facts, TimeSpan limit, TimeSpan? ageOfDefault)
    {
        // A new database may wait for the next backup, but a backup that has left it out will do so again.
        string? reason =
            FindNamed(facts.Vitals, OldestDatabase, OldestTicks) is var (oldest, age) && age > limit
                ? $"database {oldest} has not been backed up for {Durations.Roughly(age)}"
            : FindNamed(facts.Vitals, UnsavedDatabase, UnsavedTicks) is var (unsaved, since) && since > ageOfDefault
                ? $"database {unsaved} has never been backed up; the last backup omitted it"
            : null;
        return reason is null
            ? null
            : Backup.Warning(
                reason,
                "each database needs backups, unless the cluster has an archive",
                $"graft backup --all PATH{facts.CommandSuffix}"
            );
    }

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<NodeVitals> nodes = facts.Vitals;
        TimeSpan? age = FindAgeOfDefault(nodes);
        bool isArchived = nodes.Exists(each =>
            each.Archive.Length > 0 && (ArchiveVerdict.ArchivesProgram(each) || !facts.HasProgram)
        );
        if (facts.BackupAgeMax is not { } limit || nodes.Count == 0 || isArchived)
        {
            yield break;
        }

        Condition? named = CheckNamed(facts, limit, age);
        if (named is not null)
        {
            yield return named;
        }

        if (age is null ? facts.Age <= limit : named is not null && age <= limit)
        {
            yield break;
        }

        age = age <= limit ? FindAge(nodes) : age;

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
            ? Backup.Ok(
                FindNamed(nodes, UnsavedDatabase, UnsavedTicks) is var (newer, _)
                    ? $"{reason}, before database {newer} was created"
                    : reason
            )
            : Backup.Warning(
                reason,
                $"make a backup. The last backup should be no older than {Durations.Roughly(limit)}; "
                    + "use --backup-age to change this limit",
                facts.HasProgram || nodes.Exists(static each => OldestTicks.Number(each) is not null)
                    ? $"graft backup --all PATH{facts.CommandSuffix}"
                    : $"graft backup FILE{facts.CommandSuffix}"
            );
    }
}
