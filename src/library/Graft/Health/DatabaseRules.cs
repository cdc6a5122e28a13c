using Graft.Network;

namespace Graft;

/// <summary>Checks a server's named databases.</summary>
internal static class DatabaseRules
{
    internal static readonly ConditionKind Size = new(
        "database-size",
        HealthQuestion.Write,
        "A named database has reached 90% of its size limit.",
        "Delete rows, or raise the database's `max-size`."
    );

    internal static readonly ConditionKind Unfinished = new(
        "database-unfinished",
        HealthQuestion.Write,
        "The creation, restore or drop of a database has taken more than a minute.",
        "Bring back the nodes or the archive that it waits for. Repeat an interrupted `graft restore`."
    );

    internal static readonly ConditionKind Unregistered = new(
        "database-unregistered",
        HealthQuestion.Restore,
        "A database has no name, because a recovery from quorum loss has lost its creation.",
        "[Back it up and drop it](quorum-loss.md#named-databases) with `--database-id`."
    );

    internal static readonly ConditionKind OpenFiles = new(
        "open-files",
        HealthQuestion.Write,
        "A node's limit on open files is too low for its databases and the connections that it accepts.",
        "Raise the limit (`ulimit -n`, or `LimitNOFILE` under systemd), and restart the node."
    );

    /// <summary>Names the databases that are near their size limits, the fullest first.</summary>
    internal static readonly Fact NearlyFull = new("databases-full");

    internal static readonly Fact Overdue = new("databases-unfinished");

    internal static readonly Fact Nameless = new("databases-unregistered");

    /// <summary>A limit on open files that would be enough. Absent if the node's limit is.</summary>
    internal static readonly Fact FilesNeeded = new("open-files-needed");

    /// <summary>The size limit in bytes, or zero. Only in the report about a named database.</summary>
    internal static readonly Fact MaxBytes = new("max-size");

    internal static readonly RuleSet Rules = new(Evaluate, [Size, Unfinished, Unregistered, OpenFiles]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        // A follower may not have applied the latest changes.
        NodeVitals? leader = facts.Default.View is { } view ? facts.Find(view.Leader)?.Vitals : null;
        string list = $"graft database list{facts.CommandSuffix}";
        if (NearlyFull.Text(leader) is { } full)
        {
            string reason = $"{full}: at least 90% of max-size is used";
            yield return Size.Warning(
                    reason,
                    "at the limit, writes that add data fail. Delete rows, or raise max-size",
                    list
                )
                .Announced(reason);
        }

        if (Overdue.Text(leader) is { } overdue)
        {
            string reason = $"{overdue}: the creation, restore or drop has not finished";
            yield return Unfinished
                .Warning(reason, "check the nodes and the archive, or repeat an interrupted restore", list)
                .Announced(reason);
        }

        if (facts.Vitals.Select(Nameless.Text).OfType<string>().FirstOrDefault() is { } nameless)
        {
            yield return Unregistered.Failing(
                $"{nameless}: the name was lost in a recovery, so clients can't connect",
                "back up the data and drop the database, both with --database-id",
                "graft help recovery"
            );
        }

        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            if (FilesNeeded.Number(vitals) is { } files)
            {
                string reason = $"{member.Name} may run out of file descriptors";
                yield return OpenFiles
                    .Warning(reason, $"raise its limit on open files to {Words.Number(files)}, and restart it")
                    .Announced(reason)
                    .On(member);
            }
        }
    }
}
