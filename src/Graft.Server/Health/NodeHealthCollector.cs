using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Server;

/// <summary>Collects the health report of this node and its machine for operators.</summary>
internal sealed class NodeHealthCollector : IDisposable
{
    private static readonly TimeSpan NotificationTimeout = TimeSpan.FromSeconds(5);

    private readonly ClusterView _cluster;
    private readonly LastBackupFile _backups;
    private readonly UnconfirmedBackups _unconfirmed = new();
    private readonly RecentTimes _commits;
    private readonly RecentTimes _flushes;
    private readonly MemoryHealth _memory;
    private readonly ITimer _timer;
    private bool _hasChanged;

    internal NodeHealthCollector(ClusterView cluster, MetricsPage metrics, ISqlDatabase database)
    {
        (_cluster, _backups, Database) = (cluster, new LastBackupFile(cluster.Options.DataDirectory), database);
        cluster.Node.Runtime.Callbacks.BackedUp += RecordBackup;
        _commits = new RecentTimes(() => metrics.BucketsOf("graft.write.commit.duration"), TimeProvider.System);
        _flushes = new RecentTimes(() => metrics.BucketsOf("graft.log.flush.duration"), TimeProvider.System);
        _memory = new MemoryHealth(
            cluster.Options.SqliteMemory,
            TimeProvider.System,
            cluster.Options.RequestedMemoryBytes
        );
        _timer = TimeProvider.System.CreateTimer(
            static collector => ((NodeHealthCollector)collector!).Sample(),
            this,
            RecentTimes.Interval,
            RecentTimes.Interval
        );
    }

    internal static string Version => typeof(NodeHealthCollector).Assembly.GetName().Version?.ToString(3) ?? "";

    /// <summary>The database being reported on.</summary>
    internal ISqlDatabase Database { get; }

    // Has no timestamp, because a backup's age is measured by the clock of the node that reports it.
    private static ReadOnlySpan<byte> BackupNotification => "backed-up"u8;

    public void Dispose() => _timer.Dispose();

    /// <summary>Records that a full backup was sent.</summary>
    /// <param name="confirmation">The ID with which the client will confirm the backup, or null if it won't.</param>
    internal void RecordDownload(string? confirmation)
    {
        if (confirmation is null)
        {
            RecordBackup();
        }
        else
        {
            _unconfirmed.Add(confirmation);
        }
    }

    /// <summary>Counts a backup that the client has stored. Returns false if no such backup was sent.</summary>
    internal bool ConfirmBackup(string id)
    {
        bool isKnown = _unconfirmed.Remove(id);
        if (isKnown)
        {
            RecordBackup();
        }

        return isKnown;
    }

    /// <summary>Handles another member's notification, if it announces a backup.</summary>
    internal void OnNotification(ReadOnlySpan<byte> payload)
    {
        if (payload.SequenceEqual(BackupNotification))
        {
            SaveBackupTime();
        }
    }

    private void RecordBackup()
    {
        SaveBackupTime();
        _ = AnnounceBackupAsync();
    }

    // The record must outlive this node. The backup doesn't wait for this, because a member may be unreachable.
    private async Task AnnounceBackupAsync()
    {
        try
        {
            await _cluster.Node.NotifyMembersAsync(
                BackupNotification.ToArray(),
                NotificationTimeout,
                CancellationToken.None
            );
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private void SaveBackupTime()
    {
        _backups.Set(TimeProvider.System.GetUtcNow());
        Volatile.Write(ref _hasChanged, true);
    }

    /// <summary>Records that a load has replaced the database.</summary>
    internal void RecordLoad() => Volatile.Write(ref _hasChanged, true);

    /// <summary>
    /// Returns and clears a flag that marks an event, such as a backup, that monitors should see immediately.
    /// </summary>
    internal bool ConsumeChange() => Interlocked.Exchange(ref _hasChanged, false);

    internal async ValueTask<NodeVitals> ReadAsync()
    {
        GroupStatus status = await _cluster.Group.StatusAsync();
        TransactionCounts? transactions = Database.SharedTransactions;
        (TimeSpan window, long commits, TimeSpan? median, TimeSpan? slow) = _commits.Sum();
        var vitals = new NodeVitals
        {
            Name = _cluster.Node.Name ?? _cluster.Node.Id.ToString(),
            Version = Version,
            Trouble = status.WithNames(status.Halted?.Message ?? status.Divergence ?? ""),
            IsHalted = status.Halted is not null,
            IsDiskFull = status.Disk.IsFull,
            Library = Database.Machine?.ExplainLibrary(_cluster.Group.Members) ?? "",
            TimeZone = Database.Machine?.TimeZone?.Name ?? "",
            DropTableCascade = Database.Machine?.DropTableCascade,
            ClusterSettings = Database.Machine?.ClusterSettings?.ToText() ?? "",
            ReplicatesEffects =
                Database.Machine is { } machine && !status.IsWitness
                    ? machine.Replication == ReplicationMode.Effects
                    : null,
            Repair = _cluster.Node.Runtime.DescribeRepairs(),
            Damage = Database.Machine?.StructuralDamage ?? "",
            ExecutorProblem = status.Execution?.Problem ?? "",
            IsExecuting = status.Execution?.QueueLength > 0,
            RefusedCommand = status.Execution?.Refusal ?? "",
            Clock = TimeProvider.System.GetUtcNow(),
            Window = window,
            Commits = commits,
            CommitMedian = median,
            CommitSlow = slow,
            FlushSlow = _flushes.SlowOrMedian(),
            BackupAt = _backups.At,
            MissingCopies =
                status.Role != Role.Leader ? null
                : status.CopyShortage is { } shortage ? shortage.Wanted - shortage.Copies
                : 0,
            FullCopies = status.CopyShortage?.Copies,
            CertificateExpires = _cluster.Node.CertificateExpires,
            AddressConflict = _cluster.Node.AddressConflict,
            LogBytes = _cluster.Node.Runtime.LogBytes,
            OtherCluster = _cluster.OtherCluster,
            IsWitness = status.Membership.Find(status.Node) is { IsWitness: true },
            WriteLockYields = Database.Machine?.Transactions.WriteLock?.Status.Yields,
            OpenTransactions = transactions?.Open,
            OldestTransaction = transactions?.Oldest,
            TransactionBytes = transactions?.SavedBytes,
            TransactionsCommitted = transactions?.Committed,
            TransactionConflicts = transactions?.Conflicts,
            ConflictTables = string.Join(
                ", ",
                (transactions?.ConflictsByTable ?? new Dictionary<string, long>(StringComparer.Ordinal))
                    .OrderByDescending(static table => table.Value)
                    .Take(3)
                    .Select(static table => $"{table.Key} {table.Value}")
            ),
        };
        vitals = _memory.AddTo(vitals);
        vitals = ExtensionFacts.Enabled.Set(vitals, Database.Machine?.EnabledExtensions?.ToString());
        vitals = ActivityHealth.AddTo(vitals, Database.Machine?.Activity.List(includesSql: false) ?? []);
        vitals = WithChanges(_cluster.Archive is { } archive ? await archive.AddToAsync(vitals, status) : vitals);
        return _cluster.Options.DataDirectory is { } directory ? WithDisk(vitals, Path.GetFullPath(directory)) : vitals;
    }

    /// <summary>Returns the report with refreshed latencies, which are cheap to read.</summary>
    internal NodeVitals WithTimes(NodeVitals vitals)
    {
        (TimeSpan window, long commits, TimeSpan? median, TimeSpan? slow) = _commits.Sum();
        return vitals with
        {
            Window = window,
            Commits = commits,
            CommitMedian = median,
            CommitSlow = slow,
            FlushSlow = _flushes.SlowOrMedian(),
        };
    }

    private NodeVitals WithChanges(NodeVitals vitals)
    {
        SqliteStateMachine? machine = Database.Machine;
        ChangeRetention? retention = machine?.ChangeRetention;
        WebhookStatus[] webhooks = WebhookStatus.OfAll(machine, _cluster.Node.Cluster, TimeProvider.System.GetUtcNow());
        return vitals with
        {
            ChangesAgeMax = retention?.Age,
            ChangesBytesMax = retention?.Bytes,
            ChangesBytes = machine?.ChangeStatistics?.Bytes,
            Webhooks = webhooks.Length,
            WebhookTrouble = WebhookStatus.DescribeStuck(webhooks),
            WebhooksNotAllowed = webhooks.Count(each =>
                !Uri.TryCreate(each.Webhook.Url, UriKind.Absolute, out Uri? url)
                || !WebhookAllowList.Allows(_cluster.Options.WebhookHosts, url)
            ),
        };
    }

    internal static NodeVitals WithDisk(NodeVitals vitals, string directory)
    {
        // A server on a MemoryDisk may have no directory.
        DiskCapacity disk = Directory.Exists(directory) ? DiskCapacity.Of(directory) : DiskCapacity.Unknown;
        if (disk == DiskCapacity.Unknown)
        {
            return vitals;
        }

        try
        {
            return vitals with
            {
                DiskFree = disk.FreeBytes,
                DiskSize = disk.TotalBytes,
                DatabaseBytes = SizeOf(Path.Combine(directory, "sqlite"), file =>
                    IsOfDatabase(file, vitals.ReplicatesEffects == true)
                ),
            };
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return vitals;
        }
    }

    // After a switch to effects, the previous file remains until the next snapshot, but is no longer the database.
    private static bool IsOfDatabase(FileInfo file, bool replicatesEffects) =>
        replicatesEffects
            ? file.Directory?.Name == Generations.StoreDirectory
            : file.Name.Contains(".db", StringComparison.Ordinal);

    // A file may be deleted during the enumeration.
    private static long? SizeOf(string directory, Func<FileInfo, bool> counts) =>
        Directory.Exists(directory)
            ? new DirectoryInfo(directory)
                .EnumerateFiles("*", SearchOption.AllDirectories)
                .Where(counts)
                .Sum(static file => file.Exists ? file.Length : 0)
            : null;

    private void Sample()
    {
        _commits.Sample();
        _flushes.Sample();
        _memory.Sample();
    }
}
