using System.Globalization;
using System.Text.Json;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Formats the members' own health reports, which supplement the leader's view.</summary>
internal static class HealthFormatter
{
    /// <summary>
    /// Formats write statistics and data sizes as two lines, followed by any lines about the application, transactions
    /// and priorities. Empty if the leader sent no health report.
    /// </summary>
    internal static string Of(MembersView view, MemberHealth vitals, HealthReport health)
    {
        if (vitals.Find(view.Leader) is not { } leader)
        {
            return "";
        }

        // Any member may lead named databases. The latencies are those of the member that commits the most.
        bool hasNamed = health.Facts.HasNamedDatabases;
        List<NodeVitals> writers = hasNamed ? health.Facts.Vitals : [leader];
        NodeVitals busiest = writers.MaxBy(PerSecond) ?? leader;
        string[] writes =
        [
            busiest.Commits is 0 ? "no writes in the last minute" : $"writes {Rate(writers.Sum(PerSecond))}/s",
            .. busiest.CommitMedian is { } median
                ?
                [
                    "commit p50 "
                        + $"{Milliseconds(median)}"
                        + (busiest.CommitSlow is { } slow ? $", p99 {Milliseconds(slow)}" : ""),
                ]
                : Array.Empty<string>(),
        ];
        string[] log = leader.LogBytes is { } logBytes ? [$"log {Words.Bytes(logBytes)}"] : [];
        string[] totals = DatabaseTotals.Bytes.Number(leader) is { } total
            ? [$"all databases {Words.Bytes(total)} (largest: {DatabaseTotals.Largest.Text(leader)})", .. log]
            : log;
        string scope = hasNamed ? "default: " : "";
        string[] data =
        [
            .. leader.DatabaseBytes is { } database ? [$"database {Words.Bytes(database)}"] : Array.Empty<string>(),
            .. hasNamed ? [] : log,
            vitals.BackupAge is { } age ? $"last backup {Durations.Roughly(age)} ago"
            // The only record of a backup may be on a member that is down.
            : view.Members.All(view.IsUp) ? "no backup recorded"
            : "no backup recorded on the reachable nodes",
            .. leader.TimeZone is "" or "UTC" ? Array.Empty<string>() : [$"time zone {leader.TimeZone}"],
            .. leader.DropTableCascade == true
                ? [$"{ReplicatedSettings.DropTableCascade.Key} on"]
                : Array.Empty<string>(),
            .. ExtensionFacts.Enabled.Text(leader) is { } enabled and not ExtensionList.NoneText
                ? [$"extensions {enabled}"]
                : Array.Empty<string>(),
            .. leader.ReplicatesEffects is { } effects
            && ReplicationModeNames.Of(effects) != SettingCatalog.Replication.Default
                ? [$"replicates {ReplicationModeNames.Of(effects)}"]
                : Array.Empty<string>(),
        ];

        // An embedded node doesn't report its commits, which doesn't mean that it is idle.
        return (leader.Commits is null ? "" : $"{string.Join("   ", writes)}\n")
            + (hasNamed && totals.Length > 0 ? $"{string.Join("   ", totals)}\n" : "")
            + $"{scope}{string.Join("   ", data)}\n"
            + ArchiveText.Line(vitals.Archive, health.Facts)
            + ProgramText.Lines(health)
            + ConditionText.Reasons(health, ApplicationRules.Aside, $"; {Condition.SeeDoctor}")
            + OfTransactions(view, vitals, scope)
            + OfNamedTransactions(health.Facts.Vitals)
            + OfChanges(leader, scope)
            + ConditionText.Reasons(health, ConfigurationRules.Priority);
    }

    // Sums the transaction conflicts per table. Each node reports conflicts in the form "todo 3, person 1".
    private static IEnumerable<string> TablesOf(NodeVitals[] nodes)
    {
        var conflicts = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (string table in nodes.SelectMany(static node => node.ConflictTables.Split(", ")))
        {
            int end = table.LastIndexOf(' ');
            if (end > 0 && long.TryParse(table.AsSpan(end), CultureInfo.InvariantCulture, out long count))
            {
                string name = TextTable.Clean(table[..end]);
                conflicts[name] = conflicts.GetValueOrDefault(name) + count;
            }
        }

        return conflicts
            .OrderByDescending(static table => table.Value)
            .Select(static table => $"{table.Key} {table.Value}");
    }

    // Transactions are counted per node. Prints nothing if none have been used.
    private static string OfTransactions(MembersView view, MemberHealth vitals, string scope)
    {
        NodeVitals[] nodes = [.. view.Members.Select(member => vitals.Find(member.Node)).OfType<NodeVitals>()];
        long open = nodes.Sum(static node => node.OpenTransactions ?? 0);
        long committed = nodes.Sum(static node => node.TransactionsCommitted ?? 0);
        long conflicts = nodes.Sum(static node => node.TransactionConflicts ?? 0);
        if (open + committed + conflicts == 0)
        {
            return "";
        }

        TimeSpan oldest = nodes.Max(static node => node.OldestTransaction ?? default);
        string tables = string.Join(", ", TablesOf(nodes));
        string[] words =
        [
            open == 0
                ? "transactions 0 open"
                : $"transactions {Words.Number(open)} open, oldest {Durations.Roughly(oldest)}",
            .. nodes.Sum(static node => node.TransactionBytes ?? 0) is > 0 and var bytes
                ? [$"{Words.Bytes(bytes)} retained"]
                : Array.Empty<string>(),
            $"{Words.Number(committed)} committed",
            conflicts == 0 ? "no conflicts" : $"{Words.Count(conflicts, "conflict")} ({tables})",
            .. nodes.Sum(static node => node.WriteLockYields ?? 0) is > 0 and var yields
                ? [$"{Words.Number(yields)} lost the write lock"]
                : Array.Empty<string>(),
        ];
        return $"{scope}{string.Join("   ", words)}\n";
    }

    private static string OfNamedTransactions(List<NodeVitals> nodes)
    {
        long open = nodes.Sum(DatabaseTotals.OpenTransactions.Number) ?? 0;
        long committed = nodes.Sum(DatabaseTotals.Committed.Number) ?? 0;
        long conflicts = nodes.Sum(DatabaseTotals.Conflicts.Number) ?? 0;
        return open + committed + conflicts == 0
            ? ""
            : $"named databases: transactions {Words.Number(open)} open   {Words.Number(committed)} committed   "
                + $"{(conflicts == 0 ? "no conflicts" : Words.Count(conflicts, "conflict"))}\n";
    }

    private static string OfChanges(NodeVitals leader, string scope) =>
        ReplicatedSettings.RetentionIn(leader) is { } retention
            ? $"{scope}row changes {SettingSyntax.Format(retention)}   "
                + $"{Words.Bytes(leader.ChangesBytes ?? 0)} retained"
                + (leader.Webhooks is > 0 and { } count ? $"   {Words.Count(count, "webhook")}\n" : "\n")
            : "";

    internal static void WriteJson(Utf8JsonWriter json, MembersView view, MemberHealth vitals, HealthReport health)
    {
        ArchiveText.WriteJson(json, vitals.Archive, health.Facts);
        ProgramText.WriteJson(json, health);
        if (vitals.Find(view.Leader) is { } leader)
        {
            Write(json, "commitsPerSecond", leader.Commits is null ? null : PerSecond(leader));
            if (health.Facts.HasNamedDatabases)
            {
                Write(json, "totalCommitsPerSecond", health.Facts.Vitals.Sum(PerSecond));
                Write(json, "totalDatabaseBytes", DatabaseTotals.Bytes.Number(leader));
            }

            Write(json, "commitP50Ms", leader.CommitMedian?.TotalMilliseconds);
            Write(json, "commitP99Ms", leader.CommitSlow?.TotalMilliseconds);
            Write(json, "backupAgeSeconds", vitals.BackupAge is { } age ? Math.Floor(age.TotalSeconds) : null);
            Write(json, "missingCopies", leader.MissingCopies);
            if (leader.Archive.Length > 0)
            {
                json.WriteString("archive", leader.Archive);
                Write(json, "archiveBehindSeconds", leader.ArchiveBehind?.TotalSeconds);
            }

            if (leader.TimeZone.Length > 0)
            {
                json.WriteString("timeZone", leader.TimeZone);
            }

            if (leader.DropTableCascade is { } cascades)
            {
                json.WriteBoolean("dropTableCascade", cascades);
            }

            if (leader.ReplicatesEffects is { } effects)
            {
                json.WriteString("replication", ReplicationModeNames.Of(effects));
            }

            if (ReplicatedSettings.RetentionIn(leader) is { } retention)
            {
                json.WriteString("changes", SettingSyntax.Format(retention));
                Write(json, "changesBytes", leader.ChangesBytes);
                Write(json, "webhooks", leader.Webhooks);
            }

            if (leader.WebhookTrouble.Length > 0)
            {
                json.WriteString("webhookTrouble", leader.WebhookTrouble);
            }

            if (leader.IsSingleCopy is { } isSingle)
            {
                json.WriteBoolean("singleCopy", isSingle);
            }
            else
            {
                json.WriteNull("singleCopy");
            }
        }
    }

    /// <summary>Writes one member's health report.</summary>
    internal static void WriteJson(Utf8JsonWriter json, NodeVitals own)
    {
        json.WriteString("version", own.Version);
        Write(json, "diskFreeBytes", own.DiskFree);
        Write(json, "diskBytes", own.DiskSize);
        Write(json, "databaseBytes", own.DatabaseBytes);
        if (DatabaseTotals.Bytes.Number(own) is { } total)
        {
            json.WriteNumber("totalDatabaseBytes", total);
        }

        Write(json, "logBytes", own.LogBytes);
        Write(json, "flushP99Ms", own.FlushSlow?.TotalMilliseconds);
        if (own.OpenTransactions is { } open && open + own.TransactionsCommitted + own.TransactionConflicts > 0)
        {
            json.WriteStartObject("transactions");
            Write(json, "open", open);
            Write(json, "oldestSeconds", own.OldestTransaction?.TotalSeconds);
            Write(json, "savedBytes", own.TransactionBytes);
            Write(json, "committed", own.TransactionsCommitted);
            Write(json, "conflicts", own.TransactionConflicts);
            json.WriteString("conflictTables", own.ConflictTables);
            json.WriteEndObject();
        }

        if (own.LeaderPriority > 0)
        {
            json.WriteNumber("leaderPriority", own.LeaderPriority);
            json.WriteString("leaderPriorityObstacle", own.LeaderPriorityObstacle);
        }

        if (own.ArchiveTrouble.Length > 0)
        {
            json.WriteString("archiveTrouble", own.ArchiveTrouble);
        }

        if (own.Repair.Length > 0)
        {
            json.WriteString("repair", own.Repair);
        }

        if (own.Damage.Length > 0)
        {
            json.WriteString("damage", own.Damage);
        }

        if (own.ExecutorProblem.Length > 0)
        {
            json.WriteString("executorProblem", own.ExecutorProblem);
        }

        if (own.RefusedCommand.Length > 0)
        {
            json.WriteString("refusedCommand", own.RefusedCommand);
        }

        if (own.Program.Length > 0)
        {
            json.WriteStartObject("program");
            json.WriteString("name", own.Program);
            json.WriteBoolean("running", own.IsProgramUp == true);
            json.WriteString("notes", own.ProgramNotes);
            json.WriteNumber("unreplicatedFiles", own.ProgramUnreplicatedFiles ?? 0);
            ProgramText.WriteHealth(json, own);
            json.WriteEndObject();
        }

        if (own.AddressConflict.Length > 0)
        {
            json.WriteString("addressConflict", own.AddressConflict);
        }

        if (own.OtherCluster.Length > 0)
        {
            json.WriteString("otherCluster", own.OtherCluster);
        }

        if (own.CertificateExpires - own.Clock is { } left)
        {
            Write(json, "certificateDays", left.TotalDays);
        }
    }

    // Write unknown values as null, so that scripts don't mistake them for measurements.
    private static void Write(Utf8JsonWriter json, string name, double? value)
    {
        if (value is { } number)
        {
            json.WriteNumber(name, Math.Round(number, 3));
        }
        else
        {
            json.WriteNull(name);
        }
    }

    private static double PerSecond(NodeVitals leader) =>
        leader is { Commits: { } commits, Window: { TotalSeconds: > 0 and var seconds } } ? commits / seconds : 0;

    private static string Rate(double perSecond) =>
        perSecond < 9.95
            ? Math.Max(0.1, perSecond).ToString("0.#", CultureInfo.InvariantCulture)
            : Words.Number((long)perSecond);

    private static string Milliseconds(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0.0} ms");
}
