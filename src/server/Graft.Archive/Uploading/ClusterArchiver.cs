using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Performs this node's share of archiving a cluster's log and state.</summary>
/// <remarks>
/// <para>
/// Tails, sealed segments and base snapshots are uploaded by separate loops, so a large upload doesn't delay the newest
/// entries. Two more loops verify and repair the archive. The archiver never blocks the node.
/// </para>
/// <para>Thread-safe.</para>
/// </remarks>
internal sealed class ClusterArchiver : IAsyncDisposable
{
    // Every member keeps each unsealed run in memory. One group never has this many, but many busy groups do.
    private const int UnsealedRunsMax = 16_384;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ComparisonInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaintenanceInterval = TimeSpan.FromSeconds(5);

    // How long a stopping node may spend uploading the newest entries.
    private static readonly TimeSpan FinalUploadTimeout = TimeSpan.FromSeconds(3);

    // The part of that time after which it starts no more senders, which leaves time to upload their entries.
    private static readonly TimeSpan FinalStartTimeout = TimeSpan.FromSeconds(2);

    private readonly ArchiveLocation _archive;
    private readonly Func<IReadOnlyList<IArchivedGroup>> _groups;
    private readonly LogRetentionFloor _retentionFloor;
    private readonly ArchiverOptions _options;
    private readonly TimeProvider _time;
    private readonly TailSender _tails;
    private readonly MetadataSender? _metadata;
    private readonly DatabaseMarkers? _markers;
    private readonly GroupRound _round;
    private readonly NodeId _node;
    private readonly Lock _gate = new();
    private readonly Dictionary<GroupId, GroupUpkeep> _upkeep = [];
    private readonly FailureTracker[] _failures = [new(), new(), new(), new(), new(), new(), new(), new()];
    private readonly CancellationTokenSource _ending = new();

    // Canceled after the final upload, which still needs the shared listing of tails.
    private readonly CancellationTokenSource _ended = new();
    private readonly Task[] _loops;

    // Each request may upload a base snapshot, whose parts are large.
    private readonly WorkSlots _requests;
    private ImmutableDictionary<GroupId, GroupSender> _senders = ImmutableDictionary<GroupId, GroupSender>.Empty;
    private DateTimeOffset _nextComparison;
    private Refusal? _refused;
    private long _repairs;

    // When the oldest entry that isn't archived yet began waiting, in UTC ticks. Zero if no entries are waiting.
    private long _waitingSince;

    /// <summary>Creates and immediately starts the archiver.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="node">This node.</param>
    /// <param name="groups">Returns this node's groups that should be archived.</param>
    /// <param name="retentionFloor">Updated with the entries that the node's log must retain.</param>
    /// <param name="options">The configuration.</param>
    /// <param name="time">The clock.</param>
    internal ClusterArchiver(
        ArchiveLocation archive,
        NodeId node,
        Func<IReadOnlyList<IArchivedGroup>> groups,
        LogRetentionFloor retentionFloor,
        ArchiverOptions options,
        TimeProvider time
    )
    {
        (_archive, _groups, _retentionFloor, _options, _time) = (archive, groups, retentionFloor, options, time);
        (_node, _tails, _refused) = (node, new TailSender(archive, node, time), options.Refused);
        if (_refused is not null)
        {
            retentionFloor.End();
        }

        _metadata = options.Metadata is { } source ? new(archive, source, options.Retention, time) : null;
        _markers = options.Databases is { } databases ? new(archive, databases, options.Retention, time) : null;
        (_round, Dropped) = (new(UpkeepOf), new(archive, options, new Uptime(time)));
        _requests = new WorkSlots(1, 3, time);
        _loops =
        [
            RepeatAsync(_failures[0], SendAsync),
            RepeatAsync(_failures[1], SealAsync),
            RepeatAsync(_failures[2], MaintainAsync),
            RepeatAsync(_failures[3], VerifyAsync),
            RepeatAsync(_failures[4], RepairAsync),
            _metadata is null && _markers is null ? Task.CompletedTask : RepeatAsync(_failures[5], SendMetadataAsync),
            options.Encryption is null
                ? Task.CompletedTask
                : RepeatAsync(_failures[7], CheckEncryptionAsync, needsAccess: false),
        ];
    }

    /// <summary>The current archiving status.</summary>
    internal ArchiveHealth Health
    {
        get
        {
            DateTimeOffset now = _time.GetUtcNow();
            long waiting = Volatile.Read(ref _waitingSince);
            DateTimeOffset? since = waiting == 0 ? null : new(waiting, TimeSpan.Zero);
            TimeSpan behind = since is { } oldest ? now - oldest : TimeSpan.Zero;
            if (Obstacle is { } refused)
            {
                return new(behind, refused.Since, refused.Why);
            }

            (DateTimeOffset Since, string Why, bool HasWorked)? failure = _failures
                .Select(static each => each.Now)
                .Where(static each => each is not null)
                .MinBy(static each => each!.Value.Since);
            return failure is var (begin, reason, hasWorked) && (!hasWorked || now - begin >= ArchiveHealth.GracePeriod)
                    ? new(behind, begin, reason)
                : _groups().Select(FindTrouble).FirstOrDefault(static each => each is not null)
                    is var (troubleSince, why)
                    ? new(behind, troubleSince, failure is { Why: var error } ? $"{error} {why}" : why)
                : behind >= ArchiveHealth.GracePeriod
                    ? new(
                        behind,
                        since,
                        $"Archiving is falling behind: {_archive.Store.Location} is not responding, or uploads are "
                            + "slower than the log grows."
                    )
                : new(behind, null, "");
        }
    }

    /// <summary>The check of the databases that were dropped.</summary>
    internal DroppedAudit Dropped { get; }

    /// <summary>The number of repairs that this node has started because objects were lost or corrupt.</summary>
    internal long Repairs => Interlocked.Read(ref _repairs);

    // A witness has no groups here, so it uploads nothing and needs no key.
    private Refusal? Obstacle =>
        Volatile.Read(ref _refused)
        ?? (_options.Encryption?.Blocked is { } blocked && _groups().Count > 0 ? blocked : null);

    /// <summary>Returns the restore points of a group that this node has verified, or null if there are none.</summary>
    internal RestorableState? FindRestorable(IArchivedGroup group) =>
        Obstacle is null && UpkeepOf(group) is { Damage.Trouble: null } upkeep ? upkeep.Verifier.Restorable : null;

    /// <summary>Returns the errors for a group's objects that this node has found corrupt.</summary>
    internal IReadOnlyList<ArchiveException> FindDamaged(IArchivedGroup group) => UpkeepOf(group).Verifier.Damaged;

    /// <summary>Returns the check of a group's older restore points.</summary>
    internal HistoryAudit FindHistory(IArchivedGroup group) => UpkeepOf(group).Verifier.History;

    /// <summary>Uploads a base snapshot now, and completes once the snapshot has been read back.</summary>
    /// <exception cref="ArchiveException">The snapshot wasn't stored.</exception>
    internal Task<ArchivedBase> SendBaseAsync(IArchivedGroup group, CancellationToken cancellation) =>
        RunRequestAsync(
            async either =>
            {
                await _archive.Store.ReinitializeAsync(either);
                await CompareAsync(group, either);
                await (_metadata?.SendAsync(either) ?? Task.CompletedTask);
                return await UpkeepOf(group).Bases.SendNowAsync(either);
            },
            cancellation
        );

    /// <summary>Completes once the archive can restore a database's last state without any tail.</summary>
    /// <exception cref="ArchiveException">The archive isn't complete yet.</exception>
    internal Task SealForDropAsync(IArchivedGroup group, CancellationToken cancellation) =>
        RunRequestAsync(
            async either =>
            {
                var seal = new FinalSeal(_archive, group, UpkeepOf(group), _time);
                return await seal.RunAsync(
                    _options.Databases?.Find(group.Id)?.Name,
                    await CompareAsync(group, either),
                    either
                );
            },
            cancellation
        );

    public async ValueTask DisposeAsync()
    {
        Cancel(_ending);
        foreach (Task loop in _loops)
        {
            await loop;
        }

        lock (_gate)
        {
            foreach (GroupUpkeep upkeep in _upkeep.Values)
            {
                upkeep.Verifier.Save();
            }
        }

        // Upload the remaining entries, so that the final writes are archived even if this is the last node to stop.
        try
        {
            using var timeout = new CancellationTokenSource(FinalUploadTimeout, _time);
            using var startTimeout = new CancellationTokenSource(FinalStartTimeout, _time);

            // Existing senders go first, because starting one reads the archive, and may wait for a quorum.
            await SendRemainingAsync(timeout.Token);
            if (await StartMissingSendersAsync(startTimeout.Token))
            {
                await SendRemainingAsync(timeout.Token);
            }

            await SendMetadataAsync(timeout.Token);
        }
        catch (Exception exception) when (exception is OperationCanceledException || IsExpected(exception))
        {
            // The entries are still in the log.
        }

        Cancel(_ended);
        _ended.Dispose();
        _ending.Dispose();
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks outside
    // the current synchronization context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static bool IsExpected(Exception failure) =>
        failure
            is ArchiveException
                or ArchiveConflictException
                or GraftException
                or SnapshotException
                or DiskException
                or StorageFailedException
                or NotSupportedException;

    private async Task SendRemainingAsync(CancellationToken cancellation)
    {
        while (
            Volatile.Read(ref _refused) is null
            && await _tails.SendAsync([.. _senders.Values], static () => { }, cancellation)
        ) { }
    }

    // A group has no sender for up to a second after its election or creation. Returns whether any group lacked one.
    private async Task<bool> StartMissingSendersAsync(CancellationToken cancellation)
    {
        if (
            Volatile.Read(ref _refused) is not null
            || !_groups().Any(each => each.IsLeader && FindSender(each) is null)
        )
        {
            return false;
        }

        try
        {
            await UpdateSendersAsync(cancellation);
        }
        catch (Exception exception) when (exception is OperationCanceledException || IsExpected(exception))
        {
            // The senders that have started can still upload.
        }

        return true;
    }

    private async Task<T> RunRequestAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellation)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ending.Token);
        try
        {
            using IDisposable slot = await _requests.EnterAsync(either.Token);
            if (Volatile.Read(ref _refused) is null)
            {
                if (_options.Encryption is { Blocked: not null } guard)
                {
                    await guard.DemandAsync(either.Token);
                }

                return await work(either.Token);
            }
        }
        catch (ArchiveConflictException other)
        {
            Refuse(other);
        }

        throw new ArchiveException(ArchiveError.Refused, Volatile.Read(ref _refused)!.Why);
    }

    private async Task<GroupHistory?> CompareAsync(IArchivedGroup group, CancellationToken cancellation) =>
        await CopyCheck.RunAsync(
            _archive,
            group,
            await _archive.ListAsync(group.Id, cancellation),
            UpkeepOf(group).Verifier.TailsAfter,
            _tails.IsOwn,
            cancellation
        );

    private (DateTimeOffset Since, string Why)? FindTrouble(IArchivedGroup group) =>
        UpkeepOf(group).Trouble is var (since, why)
            ? (since, _options.Databases?.Describe(group.Id, why) ?? why)
            : null;

    private async Task RepeatAsync(
        FailureTracker failures,
        Func<CancellationToken, Task<TimeSpan>> work,
        bool needsAccess = true
    )
    {
        int failureCount = 0;
        while (!_ending.IsCancellationRequested && Volatile.Read(ref _refused) is null)
        {
            TimeSpan pause;
            try
            {
                // The log retains the entries while the key is missing, as during an outage of the storage.
                pause = needsAccess && Obstacle is not null ? Interval : await work(_ending.Token);
                failures.Succeed();
                failureCount = 0;
            }
            catch (OperationCanceledException) when (_ending.IsCancellationRequested)
            {
                return;
            }
            catch (ArchiveConflictException other)
            {
                Refuse(other);
                return;
            }
            catch (GraftException)
            {
                // There is no leader, or leadership has moved. That isn't an archive failure.
                pause = Interval;
            }
#pragma warning disable CA1031 // A loop that ended would stop archiving silently. The failure raises an alert instead.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                failures.Fail(failure.Message, _time.GetUtcNow());
                pause = Pauses.After(failureCount++);
            }

            if (pause > TimeSpan.Zero)
            {
                await _time.PauseAsync(pause, _ending.Token);
            }
        }
    }

    private void Refuse(ArchiveConflictException other)
    {
        string reason =
            $"{other.Message} This cluster has stopped archiving. If this cluster is the copy, such as a staging "
            + "system, restart its nodes with a different --archive or without one. If this cluster is the "
            + "original, stop the copy and restart these nodes with a new --archive as soon as possible. "
            + "Until then, new writes are not archived.";
        var refusal = new Refusal(reason, _time.GetUtcNow());
        if (Interlocked.CompareExchange(ref _refused, refusal, null) is null)
        {
            _retentionFloor.End();
            _options.OnRefused?.Invoke(refusal);
        }
    }

    private async Task<TimeSpan> CheckEncryptionAsync(CancellationToken cancellation)
    {
        if (_groups().Count > 0)
        {
            await _options.Encryption!.PollAsync(cancellation);
        }

        return Obstacle is null ? Interval : MaintenanceInterval;
    }

    private async Task<TimeSpan> SendAsync(CancellationToken cancellation)
    {
        DateTimeOffset begun = _time.GetUtcNow();

        // Tracked separately, because this loop's backoff would delay the tails of the other groups.
        if (await UpdateSendersAsync(cancellation) is { } failure)
        {
            _failures[6].Fail(failure.Message, begun);
        }
        else
        {
            _failures[6].Succeed();
        }

        bool isWaiting = false;
        bool hasMore = await _tails.SendAsync(
            [.. _senders.Values],
            () =>
            {
                isWaiting = true;
                Interlocked.CompareExchange(ref _waitingSince, begun.UtcTicks, 0);
            },
            cancellation
        );
        Volatile.Write(ref _waitingSince, isWaiting && hasMore ? begun.UtcTicks : 0);
        return hasMore ? TimeSpan.Zero : Interval;
    }

    private Task<Exception?> UpdateSendersAsync(CancellationToken cancellation)
    {
        long begun = _time.GetTimestamp();
        IArchivedGroup[] leading = [.. _groups().Where(static group => group.IsLeader)];
        IEnumerable<GroupId> kept = leading
            .Where(group => FindSender(group) is not null)
            .Select(static group => group.Id);
        Volatile.Write(ref _senders, _senders.RemoveRange(_senders.Keys.Except(kept)));
        return _round.TryRunAsync(leading, async group =>
        {
            // After a failover, the groups that are ready must not wait for hundreds of others.
            GroupUpkeep upkeep = UpkeepOf(group);
            bool mustResend = upkeep.MustResend;
            if ((mustResend || FindSender(group) is null) && _time.GetElapsedTime(begun) < Interval * 2)
            {
                GroupSender sender = await GroupSender.BeginAsync(
                    _archive,
                    group,
                    upkeep.Verifier,
                    _time,
                    cancellation
                );
                sender.SendsAnyEntry = mustResend;
                upkeep.MustResend &= !mustResend;
                Volatile.Write(ref _senders, _senders.SetItem(group.Id, sender));
            }
        });
    }

    private GroupSender? FindSender(IArchivedGroup group) =>
        Volatile.Read(ref _senders).TryGetValue(group.Id, out GroupSender? sender) && sender.Epoch == group.Epoch
            ? sender
            : null;

    private async Task<TimeSpan> SendMetadataAsync(CancellationToken cancellation)
    {
        // Only a leader has a sender, and only after the archive was compared with its log.
        if (_metadata is not null && !Volatile.Read(ref _senders).IsEmpty && Volatile.Read(ref _refused) is null)
        {
            await _metadata.PollAsync(cancellation);
        }

        if (
            _markers is not null
            && _options.Databases!.WasUsed()
            && Volatile.Read(ref _senders).TryGetValue(GraftNode.DefaultGroup, out GroupSender? sender)
            && Volatile.Read(ref _refused) is null
        )
        {
            await _markers.PollAsync(_groups().Select(static group => group.Id), sender.Epoch, cancellation);
        }
        else
        {
            _markers?.Reset();
        }

        return Interval;
    }

    private async Task<TimeSpan> SealAsync(CancellationToken cancellation)
    {
        ImmutableDictionary<GroupId, GroupSender> senders = Volatile.Read(ref _senders);
        bool hasManyRuns = senders.Values.Sum(static sender => sender.Progress.Runs) > UnsealedRunsMax;
        IEnumerable<IArchivedGroup> sending = _groups().Where(group => senders.ContainsKey(group.Id));
        Exception? failure = await _round.TryRunAsync(sending, async group =>
        {
            GroupSender sender = senders[group.Id];
            for (bool isEarly = hasManyRuns; isEarly || sender.Progress.IsSealDue(_time.GetUtcNow()); isEarly = false)
            {
                await sender.SealAsync(cancellation);
            }
        });
        await _tails.DeleteSealedAsync(senders, cancellation);
        if (_time.GetUtcNow() >= _nextComparison)
        {
            _nextComparison = _time.GetUtcNow() + ComparisonInterval;
            _tails.AbandonOld();
            await _tails.CompareOthersAsync(
                [.. _groups().Where(group => senders.ContainsKey(group.Id) && group.IsLeader)],
                cancellation
            );
        }

        await _round.RunAsync(_groups(), group =>
            group.IsLeader && FindSender(group) is { } sender
                ? UpkeepOf(group).Heartbeats.PollAsync(sender, cancellation)
                : Task.CompletedTask
        );
        GroupRound.ThrowIfFailed(failure);
        return Interval;
    }

    private async Task<TimeSpan> MaintainAsync(CancellationToken cancellation)
    {
        Exception? failure = await _round.TryRunAsync(_groups(), group =>
            UpkeepOf(group).Maintenance.PollAsync(_tails.IsOwn, cancellation)
        );
        if (_options.Databases is { } databases && databases.WasUsed() && _groups().Count > 0)
        {
            await Dropped.PollAsync(databases.IsDeleted, cancellation);
        }

        GroupRound.ThrowIfFailed(failure);
        return MaintenanceInterval;
    }

    private async Task<TimeSpan> VerifyAsync(CancellationToken cancellation)
    {
        // Only this loop saves notes, so none reappear after their deletion.
        if (_options.Databases is { } databases)
        {
            ReleaseDeleted(databases);
        }

        await _round.RunAsync(_groups(), group => UpkeepOf(group).Verifier.PollAsync(cancellation));
        return Interval;
    }

    private async Task<TimeSpan> RepairAsync(CancellationToken cancellation)
    {
        // A sender exists only after the archive was compared with the log, so a copied cluster repairs nothing.
        await _round.RunAsync(_groups(), group =>
            UpkeepOf(group)
                .RepairAsync(
                    mayRepair: group.IsLeader && Volatile.Read(ref _senders).ContainsKey(group.Id),
                    isUploading: Volatile.Read(ref _waitingSince) != 0,
                    () => Interlocked.Increment(ref _repairs),
                    cancellation
                )
        );
        return Interval;
    }

    private void ReleaseDeleted(DatabaseSource databases)
    {
        lock (_gate)
        {
            GroupId[] deleted = [.. _upkeep.Keys.Where(databases.IsDeleted)];
            if (deleted.Length == 0)
            {
                return;
            }

            Array.ForEach(deleted, group => _upkeep.Remove(group));
        }

        foreach (string name in _archive.OwnSegments.Keys)
        {
            if (ObjectName.Parse(name) is LogName segment && databases.IsDeleted(segment.Group))
            {
                _archive.OwnSegments.TryRemove(name, out _);
            }
        }

        _retentionFloor.Forget(databases.IsDeleted);
        Dropped.ExpectDrop();
        databases.OnReleased?.Invoke();
    }

    private GroupVerifier? FindVerifier(GroupId group)
    {
        lock (_gate)
        {
            return _upkeep.GetValueOrDefault(group)?.Verifier;
        }
    }

    // Recovery from quorum loss starts a new history, so nothing that was verified before counts.
    private GroupUpkeep UpkeepOf(IArchivedGroup group)
    {
        lock (_gate)
        {
            if (!_upkeep.TryGetValue(group.Id, out GroupUpkeep? upkeep) || upkeep.Verifier.Epoch != group.Epoch)
            {
                var cleaner = new TailCleaner(_archive, FindVerifier, _options, _time);
                _upkeep[group.Id] = upkeep = new(_archive, group, _node, _retentionFloor, cleaner, _options, _time);
                if (GroupNames.IsAssigned(group.Id) && !_ended.IsCancellationRequested)
                {
                    _archive.Shared ??= new(_archive, group, new Uptime(_time), _ended.Token);
                }
            }

            return upkeep;
        }
    }
}
