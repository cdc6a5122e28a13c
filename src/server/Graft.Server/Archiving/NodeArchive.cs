using System.Buffers.Binary;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>The configured archive for this node's log and state. Thread-safe.</summary>
/// <remarks>
/// Created before the node, because the log must retain unarchived entries as soon as the log is opened.
/// </remarks>
internal sealed class NodeArchive : IAsyncDisposable
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(5);

    // Check early, while the operator who started the node is still watching the output.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromSeconds(2);

    // How long an inventory is cached. Reading the inventory requires listing the whole archive.
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(10);

    private const string OtherTables =
        "The archive contains the application's data, but not the tables that were created through the SQL API. "
        + $"Copy those tables with graft dump --database {OwnDatabase.Name}, and then drop them.";

    private readonly ArchiveSettings _settings;
    private readonly ArchivedData _data;
    private readonly Action<string> _log;
    private readonly TimeProvider _time;
    private readonly IArchiveStore _store;
    private readonly ArchiveKeys _keys;
    private readonly LogRetentionFloor _needed = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly SemaphoreSlim _inventoryLock = new(1);
    private readonly Lock _gate = new();
    private GraftNode? _node;
    private GraftGroup? _found;
    private EncryptionGuard? _encryption;
    private ClusterArchiver? _archiver;
    private ArchivedGroup? _group;
    private ArchivedDatabases? _named;
    private volatile ArchiveHealth? _omission;
    private bool _wasIncomplete;
    private LogIndex _completeAt;
    private InventoryReader? _reader;
    private Inventory? _seen;
    private long _seenAt;
    private Task _watching = Task.CompletedTask;

    private NodeArchive(
        ArchiveSettings settings,
        ArchivedData data,
        IArchiveStore store,
        ArchiveKeys keys,
        Action<string> log,
        TimeProvider time
    )
    {
        (_settings, _data, _store, _keys, _log, _time) = (settings, data, store, keys, log, time);

        // Set before the node starts, because it may finish an interrupted drop at once.
        if (data.Databases is { } host)
        {
            host.Lifecycle.Seal = (database, cancellation) =>
                Volatile.Read(ref _archiver)?.SealForDropAsync(Find(database.Id), cancellation)
                ?? throw new ArchiveException(ArchiveError.Away, "The node is still starting.");
        }
    }

    /// <summary>The archive's location, without credentials.</summary>
    internal string Location => _store.Location;

    internal TimeSpan Retention => _settings.Retention;

    /// <summary>The current archiving status.</summary>
    internal ArchiveHealth Health
    {
        get
        {
            ArchiveHealth health = Volatile.Read(ref _archiver)?.Health ?? new ArchiveHealth(TimeSpan.Zero, null, "");
            return health.Trouble.Length == 0 && _omission is { } omission
                ? omission with
                {
                    Behind = health.Behind,
                }
                : health;
        }
    }

    /// <summary>The archived group, or null while it doesn't exist on this node.</summary>
    internal GraftGroup? Group => _found ??= _data.Find();

    /// <summary>Whether the archive contains the data of a <c>graft run</c> application.</summary>
    internal bool IsOfApplication => _data.Id != GraftNode.DefaultGroup;

    /// <summary>
    /// The restore points of <see cref="Group"/> that this node has verified, with the lag of the slowest database.
    /// Null if any database has none.
    /// </summary>
    internal RestorableState? Restorable =>
        Volatile.Read(ref _archiver) is { } archiver
        && Archived is { HasFullData: true } group
        && archiver.FindRestorable(group) is var point
        && point?.Covered >= FindCompleteIndex()
            ? _named is { } named
                ? named.Combine(point, archiver)
                : SkipInvalidStart(point)
            : null;

    /// <summary>Whose uploads this node has read back.</summary>
    internal ArchiveReadBack ReadBack => ReadBackOf(Restorable);

    /// <inheritdoc cref="ClusterArchiver.Repairs"/>
    internal long Repairs => Volatile.Read(ref _archiver)?.Repairs ?? 0;

    // Distinguishes the notification of an accepted loss from others. The oldest remaining entry follows, and for a
    // named database its group.
    private static ReadOnlySpan<byte> AcceptancePrefix => "accept-loss"u8;

    private ArchivedGroup? Archived
    {
        get
        {
            lock (_gate)
            {
                return _group ??=
                    _node is { } node && Group is { } group
                        ? new ArchivedGroup(node, group, _data.ChangesLibrary, _data.FindDamage, _data.Check, _time)
                        : null;
            }
        }
    }

    /// <summary>
    /// Opens the archive for settings that have already been validated. Doesn't contact the storage yet.
    /// </summary>
    /// <returns>Null if no archive is configured.</returns>
    internal static NodeArchive? Open(
        ArchiveSettings settings,
        ArchivedData data,
        Action<string> log,
        TimeProvider time
    )
    {
        if (settings.Url is not { } text || ArchiveUrl.Parse(text, out _) is not { } url)
        {
            return null;
        }

        return new NodeArchive(settings, data, ArchiveStores.Open(url, time), settings.ReadKeys(), log, time);
    }

    /// <summary>
    /// Returns the index above which the node's log must retain entries. See <see cref="NodeSeams.NeedsAbove"/>.
    /// </summary>
    internal LogIndex NeedsAbove(GroupId group) =>
        group == _data.Id || (_data.Databases is not null && GroupNames.IsAssigned(group))
            ? _needed.Above(group)
            : new(ulong.MaxValue);

    /// <summary>Starts archiving once the node has been created.</summary>
    internal void Begin(GraftNode node)
    {
        var verified = new ArchiveNotesFile(
            _settings.DataDirectory,
            "archive-verified",
            $"{_keys.Current?.Id ?? 0:x16} {Location}"
        );
        var promise = new ArchiveNotesFile(_settings.DataDirectory, "archive-history", Location);
        var probes = new ArchiveNotesFile(_settings.DataDirectory, "archive-objects", Location);
        var marker = new ArchiveConflictMarker(_settings.DataDirectory, Location);
        var location = new ArchiveLocation(_store, node.Cluster, _keys);
        var encrypted = new ArchiveNotesFile(_settings.DataDirectory, "archive-encrypted", Location);
        _encryption = new EncryptionGuard(location, _data.Id, encrypted, _time);
        location = new ArchiveLocation(_encryption, node.Cluster, _keys);
        _named = _data.Databases is { } host
            ? new ArchivedDatabases(node, host, _data, _settings.DataDirectory, _time)
            : null;
        var options = new ArchiverOptions
        {
            Retention = Retention,
            Encryption = _encryption,
            Metadata = _data.Metadata,
            Databases = _named?.Source,
            Refused = marker.Read(),
            OnRefused = marker.Write,
            LoadChecks = verified.Read,
            SaveChecks = verified.Write,
            LoadPromise = promise.Read,
            SavePromise = promise.Write,
            LoadProbes = probes.Read,
            SaveProbes = probes.Write,
            ReadKeys = () => ReadKeyFile(out _) ?? _keys,
        };
        _node = node;
        _reader = new InventoryReader(_store, node.Cluster, _keys);
        Volatile.Write(ref _archiver, new ClusterArchiver(location, node.Id, ListGroups, _needed, options, _time));
        _watching = _data.Check is { } check ? Task.WhenAll(WatchAsync(), CheckDatabasesAsync(check)) : WatchAsync();
    }

    /// <summary>Adds the archive's state to this node's vitals.</summary>
    /// <param name="vitals">The vitals.</param>
    /// <param name="main">The status of the default group.</param>
    internal async ValueTask<NodeVitals> AddToAsync(NodeVitals vitals, GroupStatus main)
    {
        GroupStatus? status =
            _data.Id == GraftNode.DefaultGroup ? main
            : Group is { } group ? await group.StatusAsync()
            : null;
        (ArchiveHealth health, RestorableState? point) = (Health, Restorable);

        // The verifier notices a write up to a second late. Zero must mean that there is none.
        if (point?.Lag == TimeSpan.Zero && status?.Commit > point.Covered)
        {
            point = point with { Lag = TimeSpan.FromMilliseconds(1) };
        }

        if (point is not null && _named?.FindRange(point, _archiver!) is var (since, until))
        {
            vitals = DatabaseTotals.RestorableUntil.Set(DatabaseTotals.RestorableSince.Set(vitals, since), until);
        }

        return WithHistory(vitals) with
        {
            Archive = Location,
            ArchiveTrouble = health.Trouble,
            ArchiveTroubleSince = health.Since,
            ArchiveBehind = status?.Role == Role.Leader ? health.Behind : null,
            ArchiveReadBack = ReadBackOf(point),
            ArchiveEntry = (long?)point?.Last.Value,
            ArchiveSince = point?.Since,
            ArchiveUntil = point?.Until,
            ArchiveLag = point?.Lag,
        };
    }

    /// <summary>Accepts lost restore points, and returns the notification for the members.</summary>
    internal byte[] AcceptLoss(GroupId database)
    {
        byte[] body = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(body, Accept(database, default).Value);
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(sizeof(ulong)), database.Value);
        return [.. AcceptancePrefix, .. GroupNames.IsAssigned(database) ? body : body[..sizeof(ulong)]];
    }

    /// <summary>Handles another member's notification, if it is from <see cref="AcceptLoss"/>.</summary>
    internal void OnNotification(ReadOnlySpan<byte> payload)
    {
        if (payload.StartsWith(AcceptancePrefix) && payload[AcceptancePrefix.Length..] is { Length: 8 or 16 } body)
        {
            GroupId database = body.Length == 8 ? _data.Id : new(BinaryPrimitives.ReadUInt64LittleEndian(body[8..]));
            Accept(database, new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(body)));
        }
    }

    /// <inheritdoc cref="EncryptionGuard.TurnOffAsync"/>
    internal Task TurnOffEncryptionAsync(CancellationToken cancellation) => _encryption!.TurnOffAsync(cancellation);

    /// <inheritdoc cref="ClusterArchiver.SendBaseAsync"/>
    internal Task<ArchivedBase> SendBaseAsync(GroupId database, CancellationToken cancellation) =>
        _archiver!.SendBaseAsync(Find(database), cancellation);

    /// <inheritdoc cref="ClusterArchiver.FindRestorable"/>
    internal RestorableState? FindRestorable(GroupId database) =>
        TryFind(database) is { } group ? Volatile.Read(ref _archiver)?.FindRestorable(group) : null;

    /// <inheritdoc cref="ClusterArchiver.FindDamaged"/>
    internal IReadOnlyList<ArchiveException> FindDamaged(GroupId database) =>
        TryFind(database) is { } group ? Volatile.Read(ref _archiver)?.FindDamaged(group) ?? [] : [];

    /// <summary>Lists the restorable contents of the archive. The result is cached briefly.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<Inventory> GetInventoryAsync(CancellationToken cancellation)
    {
        await _inventoryLock.WaitAsync(cancellation);
        try
        {
            if (_seen is null || _time.GetElapsedTime(_seenAt) > Freshness)
            {
                _seen = await _reader!.ReadAsync(cancellation);
                _seenAt = _time.GetTimestamp();
            }

            return _seen;
        }
        finally
        {
            _inventoryLock.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _watching;
        if (_archiver is not null)
        {
            await _archiver.DisposeAsync();
        }

        _encryption?.Dispose();
        _store.Dispose();
        _ending.Dispose();
        _inventoryLock.Dispose();
    }

    private ArchivedGroup[] ListGroups() =>
        [.. (_named?.List() ?? []).Prepend(Archived).OfType<ArchivedGroup>().Where(static group => group.HasFullData)];

    private ArchivedGroup? TryFind(GroupId database) =>
        GroupNames.IsAssigned(database) ? _named?.Find(database) : Archived;

    private ArchivedGroup Find(GroupId database) =>
        TryFind(database) ?? throw new RejectedException(RejectReason.NoSuchGroup, "The database was dropped.");

    private LogIndex Accept(GroupId database, LogIndex first)
    {
        if (!GroupNames.IsAssigned(database))
        {
            Volatile.Read(ref _archiver)?.Dropped.Accept();
        }

        return TryFind(database) is { HasFullData: true } group && Volatile.Read(ref _archiver) is { } archiver
            ? archiver.FindHistory(group).Accept(first)
            : default;
    }

    private NodeVitals WithHistory(NodeVitals vitals)
    {
        (GroupId Id, HistoryAudit Audit)[] all = Volatile.Read(ref _archiver) is { } archiver
            ? Array.ConvertAll(ListGroups(), group => (group.Id, archiver.FindHistory(group)))
            : [];
        string? loss = all.Select(each => each.Audit.Loss is { } why ? _named?.DescribeLoss(each.Id, why) ?? why : null)
            .FirstOrDefault(static why => why is not null);
        bool hasKey = (ReadKeyFile(out string? error) ?? ArchiveKeys.None).Has(_keys.Current?.Id ?? 0);
        vitals = CredentialFileRules.ArchiveProblem.Set(vitals, error);
        vitals = ArchiveEncryptionRules.Mode.Set(
            vitals,
            _keys.Current is not null ? ArchiveEncryptionRules.On
                : _encryption?.Blocked is not null ? ArchiveEncryptionRules.KeyRemoved
                : ArchiveEncryptionRules.Off
        );
        vitals = ArchiveRules.Cluster.Set(vitals, _node?.Cluster.ToString());
        vitals = ArchiveRules.HasUnencrypted.Set(vitals, all.Any(static each => each.Audit.HasUnencrypted) ? 1 : null);
        vitals = ArchiveHistoryRules.FileWithoutKey.Set(vitals, hasKey ? null : _settings.KeyFile);
        vitals = ArchiveHistoryRules.IsUnchecked.Set(
            vitals,
            all.Any(static each => each.Audit.IsIncomplete) ? 1 : null
        );
        return ArchiveHistoryRules.Loss.Set(vitals, loss ?? Volatile.Read(ref _archiver)?.Dropped.Loss);
    }

    private ArchiveKeys? ReadKeyFile(out string? error)
    {
        try
        {
            error = null;
            return _settings.ReadKeys();
        }
        catch (ArchiveException exception)
        {
            error = exception.Message;
            return null;
        }
    }

    private ArchiveReadBack ReadBackOf(RestorableState? point) =>
        point is null ? ArchiveReadBack.None
        : !point.HasOwn || _group!.IsOnlyCopy ? ArchiveReadBack.Sufficient
        : point.HasOthers ? ArchiveReadBack.Mixed
        : ArchiveReadBack.Own;

    // A restore can't use the states before the application's first data, or those during the first import.
    private RestorableState SkipInvalidStart(RestorableState point)
    {
        if (_data.FindStart() is not { } start || !(start > point.Since))
        {
            return point;
        }

        // Times are displayed in whole seconds. A later time than that of the last write is a valid restore point.
        start = DateTimeOffset.FromUnixTimeSeconds(start.ToUnixTimeSeconds() + 1);
        return point with { Since = start, Until = point.Until < start ? start : point.Until };
    }

    // Returns an index from which the states are valid restore points, or null while the newest state isn't one.
    private LogIndex? FindCompleteIndex()
    {
        bool isIncomplete = _data.IsIncomplete();
        lock (_gate)
        {
            _completeAt = _wasIncomplete ? Group?.Applied ?? default : _completeAt;
            _wasIncomplete = isIncomplete;
            return isIncomplete ? null : _completeAt;
        }
    }

    private async Task CheckOtherTablesAsync()
    {
        try
        {
            _omission = await _data.HasOtherTables(_ending.Token)
                ? _omission ?? new ArchiveHealth(TimeSpan.Zero, _time.GetUtcNow(), OtherTables)
                : null;
        }
        catch (GraftException)
        {
            // The node is starting or stopping, so the last result stands.
        }
    }

    // A separate loop, because checking a large database takes minutes.
    private async Task CheckDatabasesAsync(ApplicationCheck check)
    {
        try
        {
            while (true)
            {
                await Task.Delay(WatchInterval, _time, _ending.Token);
                if (Archived is { HasFullData: true } && Group is { } group)
                {
                    await check.PollAsync(group.Applied, _ending.Token);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    // Releases the Raft log on a node without data, and logs a message when archiving fails or recovers.
    private async Task WatchAsync()
    {
        string lastLogged = "";
        TimeSpan pause = FirstInterval;
        try
        {
            while (true)
            {
                _needed.IsSuspended = Archived is { HasFullData: false };
                _ = FindCompleteIndex();
                await CheckOtherTablesAsync();
                string trouble = Health.Trouble;
                if (trouble.Length > 0 != lastLogged.Length > 0)
                {
                    _log(
                        trouble.Length > 0
                            ? $"The archive in {Location} is failing. {trouble}"
                            : $"The archive in {Location} is no longer failing."
                    );
                    lastLogged = trouble;
                }

                await Task.Delay(pause, _time, _ending.Token);
                pause = WatchInterval;
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }
}
