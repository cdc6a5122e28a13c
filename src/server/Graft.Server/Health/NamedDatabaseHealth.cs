using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Adds the totals and worst findings of the named databases to the node's report. Thread-safe.</summary>
/// <remarks>All users of the default database can read the report, so it reveals no database's contents.</remarks>
internal sealed class NamedDatabaseHealth(ClusterView cluster, TimeProvider time)
{
    private const double NearlyFull = 0.9;
    private const int LargestCount = 3;

    private static readonly TimeSpan TransitionMax = TimeSpan.FromMinutes(1);

    private readonly ConditionalWeakTable<SqliteStateMachine, LastBackupFile> _backups = [];

    // When each unfinished creation, restore or drop was first seen. The dictionary is replaced, and never changed.
    private volatile Dictionary<(GroupId, DatabasePhase), long> _unfinished = [];

    /// <summary>Returns a database's record, which is in its directory and is deleted with it.</summary>
    internal LastBackupFile BackupsOf(HostedDatabase database) =>
        _backups.GetValue(database.Machine, _ =>
            new(cluster.Options.DataDirectory is { } root ? Path.Combine(root, "sqlite", $"{database.Id}") : null)
        );

    internal NodeVitals AddTo(NodeVitals vitals)
    {
        if (cluster.Databases?.Lifecycle.List() is not { Count: > 1 } all)
        {
            return vitals;
        }

        IEnumerable<DatabaseInfo> full = all.Where(static each =>
                each is { Phase: DatabasePhase.Open, MaxBytes: > 0 } && each.UsedBytes >= each.MaxBytes * NearlyFull
            )
            .OrderByDescending(static each => (double)each.UsedBytes / each.MaxBytes);
        vitals = DatabaseRules.NearlyFull.Set(vitals, Describe(full));
        vitals = DatabaseRules.Overdue.Set(vitals, Describe(FindOverdue(all)));
        vitals = DatabaseRules.Nameless.Set(
            vitals,
            Describe(all.Where(static each => each.Phase == DatabasePhase.Unregistered))
        );
        vitals = DatabaseRules.FilesNeeded.Set(vitals, OpenFiles.FindNeededLimit(all.Count - 1));
        HostedDatabase[] open =
        [
            .. cluster.NamedDatabases.Where(static each => each is { IsOpen: true, Name.Length: > 0 }),
        ];
        if (open.MaxBy(TimeWithoutBackup) is { } oldest)
        {
            vitals = BackupRules.OldestDatabase.Set(vitals, oldest.Name);
            vitals = BackupRules.OldestTicks.Set(vitals, TimeWithoutBackup(oldest).Ticks);
        }

        if (open.Where(each => BackupsOf(each).At is null).MaxBy(TimeWithoutBackup) is { } unsaved)
        {
            vitals = BackupRules.UnsavedDatabase.Set(vitals, unsaved.Name);
            vitals = BackupRules.UnsavedTicks.Set(vitals, TimeWithoutBackup(unsaved).Ticks);
        }

        string extensions = string.Join(
            ',',
            open.SelectMany(static each => each.Machine.Extensions.Enabled.Labels).Distinct(StringComparer.Ordinal)
        );
        vitals = ExtensionFacts.EnabledInNamed.Set(vitals, extensions.Length > 0 ? extensions : null);
        return open.Aggregate(AddTransactions(AddSizes(vitals, all), open), Add);
    }

    private static NodeVitals AddSizes(NodeVitals vitals, IReadOnlyList<DatabaseInfo> all)
    {
        IEnumerable<string> largest = all.OrderByDescending(static each => each.FileBytes)
            .Take(LargestCount)
            .Select(static each => $"{(each.Name.Length > 0 ? each.Name : each.Id)} {Words.Bytes(each.FileBytes)}");
        vitals = DatabaseTotals.Largest.Set(vitals, string.Join(", ", largest));
        return DatabaseTotals.Bytes.Set(vitals, all.Sum(static each => each.FileBytes));
    }

    private static NodeVitals AddTransactions(NodeVitals vitals, HostedDatabase[] open)
    {
        TransactionCounts[] counts = Array.ConvertAll(open, static each => each.Machine.OpenTransactions);
        vitals = DatabaseTotals.OpenTransactions.Set(vitals, counts.Sum(static each => (long)each.Open));
        vitals = DatabaseTotals.Committed.Set(vitals, counts.Sum(static each => each.Committed));
        return DatabaseTotals.Conflicts.Set(vitals, counts.Sum(static each => each.Conflicts));
    }

    private static string? Describe(IEnumerable<DatabaseInfo> databases) =>
        databases.ToList() is [_, ..] list
            ? MemberText.Groups(list.ConvertAll(static each => each.Id), id =>
                list.Find(each => each.Id == id && each.Name.Length > 0)?.Name
            )
            : null;

    private NodeVitals Add(NodeVitals vitals, HostedDatabase database)
    {
        (SqliteStateMachine machine, string name) = (database.Machine, database.Name);
        if (vitals.Library.Length == 0 && machine.ExplainLibrary(database.Group.Members) is { Length: > 0 } library)
        {
            vitals = vitals with { Library = $"database {name}: {library}" };
        }

        if (machine.Conversion.IsPending)
        {
            vitals = ConversionRules.AddTo(vitals, $"database {name}", machine.Conversion.Obstacle);
        }

        if (WebhookStatus.OfAll(machine, cluster.Node.Cluster, time.GetUtcNow()) is [_, ..] webhooks)
        {
            vitals = vitals with
            {
                WebhookTrouble =
                    vitals.WebhookTrouble.Length == 0 && Array.Exists(webhooks, static each => each.IsStuck)
                        ? $"the webhook belongs to database {name}, so add --database {name} to this command"
                        : vitals.WebhookTrouble,
                WebhooksNotAllowed = vitals.WebhooksNotAllowed + CountNotAllowed(webhooks),
            };
        }

        return !vitals.HasActivity && machine.Activity.List(includesSql: false) is [_, ..] running
            ? ActivityHealth.AddTo(vitals, running)
            : vitals;
    }

    /// <summary>Counts the webhooks whose receivers this node may not call.</summary>
    internal int CountNotAllowed(WebhookStatus[] webhooks) =>
        webhooks.Count(each =>
            !Uri.TryCreate(each.Webhook.Url, UriKind.Absolute, out Uri? url)
            || !WebhookAllowList.Allows(cluster.Options.WebhookHosts, url)
        );

    private TimeSpan TimeWithoutBackup(HostedDatabase database) =>
        time.GetUtcNow() - (BackupsOf(database).At ?? cluster.Node.NamedGroups.Find(database.Id)?.CreatedAt)
        ?? TimeSpan.Zero;

    private DatabaseInfo[] FindOverdue(IReadOnlyList<DatabaseInfo> all)
    {
        DatabaseInfo[] unfinished =
        [
            .. all.Where(static each =>
                each.Phase is DatabasePhase.Creating or DatabasePhase.Restoring or DatabasePhase.Dropping
            ),
        ];
        Dictionary<(GroupId, DatabasePhase), long> since = _unfinished = unfinished.ToDictionary(
            static each => (each.Id, each.Phase),
            each => _unfinished.GetValueOrDefault((each.Id, each.Phase), time.GetTimestamp())
        );
        return Array.FindAll(unfinished, each => time.GetElapsedTime(since[(each.Id, each.Phase)]) > TransitionMax);
    }
}
