using System.Buffers.Binary;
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
    private readonly NamedDatabaseHealth _named;
    private readonly ITimer _timer;
    private bool _hasChanged;

    internal NodeHealthCollector(ClusterView cluster, MetricsPage metrics, ISqlDatabase database)
    {
        (_cluster, _backups, Database) = (cluster, new LastBackupFile(cluster.Options.DataDirectory), database);
        _named = new NamedDatabaseHealth(cluster, TimeProvider.System);
        cluster.Node.Runtime.Callbacks.BackedUp += () => RecordBackup(GraftNode.DefaultGroup);
        cluster.Node.Runtime.Callbacks.GroupDeleted += metrics.Forget;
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
        cluster.Node.Runtime.Callbacks.DescribeNamedGroup = ReadAsync;
    }

    internal static string Version => typeof(NodeHealthCollector).Assembly.GetName().Version?.ToString(3) ?? "";

    /// <summary>The database being reported on.</summary>
    internal ISqlDatabase Database { get; }

    // Has no timestamp, because a backup's age is measured by the clock of the node that reports it. For a named
    // database, the group ID follows.
    private static ReadOnlySpan<byte> BackupNotification => "backed-up"u8;

    public void Dispose() => _timer.Dispose();

    /// <summary>Records that a full backup was sent.</summary>
    /// <param name="group">The database.</param>
    /// <param name="confirmation">The ID with which the client will confirm the backup, or null if it won't.</param>
    internal void RecordDownload(GroupId group, string? confirmation)
    {
        if (confirmation is null)
        {
            RecordBackup(group);
        }
        else
        {
            _unconfirmed.Add(group, confirmation);
        }
    }

    /// <summary>Counts a backup that the client has stored. Returns false if no such backup was sent.</summary>
    internal bool ConfirmBackup(GroupId group, string id)
    {
        bool isKnown = _unconfirmed.Remove(group, id);
        if (isKnown)
        {
            RecordBackup(group);
        }

        return isKnown;
    }

    /// <summary>Handles another member's notification, if it announces a backup.</summary>
    internal void OnNotification(ReadOnlySpan<byte> payload)
    {
        if (payload.StartsWith(BackupNotification))
        {
            bool isNamed = BinaryPrimitives.TryReadUInt64LittleEndian(
                payload[BackupNotification.Length..],
                out ulong id
            );
            SaveBackupTime(isNamed ? new GroupId(id) : GraftNode.DefaultGroup);
        }
    }

    private void RecordBackup(GroupId group)
    {
        SaveBackupTime(group);
        _ = AnnounceBackupAsync(group);
    }

    // The record must outlive this node. The backup doesn't wait for this, because a member may be unreachable.
    private async Task AnnounceBackupAsync(GroupId group)
    {
        byte[] id = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(id, group.Value);
        byte[] payload = [.. BackupNotification, .. group == GraftNode.DefaultGroup ? [] : id];
        try
        {
            await _cluster.Node.NotifyMembersAsync(payload, NotificationTimeout, CancellationToken.None);
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private void SaveBackupTime(GroupId group)
    {
        LastBackupFile? record =
            group == GraftNode.DefaultGroup ? _backups
            : _cluster.Databases?.Find(group) is { } database ? _named.BackupsOf(database)
            : null;
        record?.Set(TimeProvider.System.GetUtcNow());
        Volatile.Write(ref _hasChanged, true);
    }

    /// <summary>Records that a load has replaced the database.</summary>
    internal void RecordLoad() => Volatile.Write(ref _hasChanged, true);

    /// <summary>
    /// Returns and clears a flag that marks an event, such as a backup, that monitors should see immediately.
    /// </summary>
    internal bool ConsumeChange() => Interlocked.Exchange(ref _hasChanged, false);

    /// <summary>Reports on the node and the default database, and names other databases with problems.</summary>
    internal async ValueTask<NodeVitals> ReadAsync()
    {
        GroupStatus status = await _cluster.Group.StatusAsync();
        NodeVitals vitals = Describe(status, Database.Machine) with
        {
            Repair = _cluster.Node.Runtime.DescribeRepairs(),
            BackupAt = _backups.At,
            AddressConflict = _cluster.Node.AddressConflict,
            OtherCluster = _cluster.OtherCluster,
        };
        vitals = _named.AddTo(_memory.AddTo(vitals));
        return _cluster.Archive is { } archive ? await archive.AddToAsync(vitals, status) : vitals;
    }

    /// <summary>Reports on one database. The report on a named database reveals nothing about the others.</summary>
    /// <exception cref="RejectedException">The database has been dropped.</exception>
    internal async ValueTask<NodeVitals> ReadAsync(GroupId group)
    {
        if (group == GraftNode.DefaultGroup)
        {
            return await ReadAsync();
        }

        HostedDatabase database = _cluster.Databases?.Find(group)
            ?? throw new RejectedException(RejectReason.NoSuchGroup, $"This node doesn't host the database {group}.");
        NodeVitals vitals = Describe(await database.Group.StatusAsync(), database.Machine) with
        {
            BackupAt = _named.BackupsOf(database).At,
            BlockingWork = database.Machine.Activity.FindBlockingWork() ?? "",
        };
        vitals = ExtensionFacts.Loaded.Set(vitals, database.Machine.Extensions.Available);
        return DatabaseRules.MaxBytes.Set(vitals, database.Machine.State?.MaxBytes);
    }

    private NodeVitals Describe(GroupStatus status, SqliteStateMachine? machine)
    {
        TransactionCounts? transactions = machine is null ? null : ConflictStatsFilter.ForAllUsers(machine);
        (TimeSpan window, long commits, TimeSpan? median, TimeSpan? slow) = _commits.Sum();
        var vitals = new NodeVitals
        {
            Name = _cluster.Node.Name ?? _cluster.Node.Id.ToString(),
            Version = Version,
            Trouble = status.WithNames(status.Halted?.Message ?? status.Divergence ?? ""),
            IsHalted = status.Halted is not null,
            IsDiskFull = status.Disk.IsFull,
            Library = status.WithNames(machine?.ExplainLibrary(status.Membership) ?? ""),
            TimeZone = machine?.TimeZone?.Name ?? "",
            DropTableCascade = machine?.DropTableCascade,
            ClusterSettings = machine?.ClusterSettings?.ToText() ?? "",
            ReplicatesEffects =
                machine is not null && !status.IsWitness
                    ? !machine.HasAgreed || machine.Replication == ReplicationMode.Effects
                    : null,
            Damage = machine?.StructuralDamage ?? "",
            ExecutorProblem = status.Execution?.Problem ?? "",
            IsExecuting = status.Execution?.QueueLength > 0,
            RefusedCommand = status.Execution?.Refusal ?? "",
            Clock = TimeProvider.System.GetUtcNow(),
            Window = window,
            Commits = commits,
            CommitMedian = median,
            CommitSlow = slow,
            FlushSlow = _flushes.SlowOrMedian(),
            MissingCopies =
                status.Role != Role.Leader ? null
                : status.CopyShortage is { } shortage ? shortage.Wanted - shortage.Copies
                : 0,
            FullCopies = status.CopyShortage?.Copies,
            CertificateExpires = _cluster.Node.CertificateExpires,
            LogBytes = _cluster.Node.Runtime.LogBytes,
            IsWitness = status.Membership.Find(status.Node) is { IsWitness: true },
            WriteLockYields = machine?.Transactions.WriteLock?.Status.Yields,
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
        vitals = ReplicatedSettings.AddTo(vitals, machine);
        if (machine is { Conversion.IsPending: true } && !status.IsWitness)
        {
            vitals = ConversionRules.AddTo(vitals, "the database", machine.Conversion.Obstacle);
        }

        string shared = $"{machine?.EnabledExtensions?.Shared}";
        vitals = ExtensionFacts.Shared.Set(vitals, shared.Length > 0 ? shared : null);
        vitals = ActivityHealth.AddTo(vitals, machine?.Activity.List(includesSql: false) ?? []);
        vitals = WithChanges(vitals, machine);
        return _cluster.Options.DataDirectory is { } directory
            ? WithDisk(vitals, Path.GetFullPath(directory), status.Group)
            : vitals;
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

    private NodeVitals WithChanges(NodeVitals vitals, SqliteStateMachine? machine)
    {
        ChangeRetention? retention = machine?.ChangeRetention;
        WebhookStatus[] webhooks = WebhookStatus.OfAll(machine, _cluster.Node.Cluster, TimeProvider.System.GetUtcNow());
        return vitals with
        {
            ChangesAgeMax = retention?.Age,
            ChangesBytesMax = retention?.Bytes,
            ChangesBytes = machine?.ChangeStatistics?.Bytes,
            Webhooks = webhooks.Length,
            WebhookTrouble = WebhookStatus.DescribeStuck(webhooks),
            WebhooksNotAllowed = _named.CountNotAllowed(webhooks),
        };
    }

    internal static NodeVitals WithDisk(NodeVitals vitals, string directory, GroupId? group = null)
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
                DatabaseBytes = SizeOf(Path.Combine(directory, "sqlite", $"{group}"), file =>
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
