using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Rebuilds a group's database at a restore point, and can then advance to later restore points.</summary>
/// <remarks>
/// Unreadable objects are skipped only if other objects lead to the same state. If a tail is sealed and deleted during
/// the replay, the archive is listed again. Not thread-safe.
/// </remarks>
/// <param name="source">The archive.</param>
/// <param name="scratch">
/// A dedicated working directory, with enough disk space for a snapshot plus three times the database's size.
/// </param>
/// <param name="library">The SQLite library, as in <see cref="SqliteOptions.Library"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class GroupReplay(GroupSource source, string scratch, string? library, TimeProvider time)
    : IAsyncDisposable
{
    private const string SnapshotFile = "base";

    private static readonly TimeSpan DiskFullTimeout = TimeSpan.FromSeconds(1);

    // Effectively unthrottled, since no other work competes for the disk.
    private const long DigestBytesPerSecond = 1L << 40;

    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal);
    private readonly SkippedEntries _skips = new(source);
    private IReadOnlyCollection<LogIndex> _skipped = [];
    private GroupListing? _listed;
    private ClockCheck? _clock;
    private GroupHistory? _history;
#pragma warning disable CA2213 // Disposed by _replay.
    private IStateMachine? _machine;
#pragma warning restore CA2213
    private LogReplay? _replay;
    private ArchiveException? _cause;
    private int _attempt;
    private LogIndex? _snapshot;
    private LogIndex? _ineffective;

    /// <summary>Receives the number of snapshot bytes downloaded and the total.</summary>
    internal Action<long, long>? Loading { get; init; }

    /// <summary>Receives the number of entries applied and the total.</summary>
    internal Action<long, long>? Applying { get; init; }

    /// <summary>Receives the evidence for an undo, if that is the purpose of the replay.</summary>
    internal WriteHistory? History { get; init; }

    /// <summary>The budget of the node that runs the replay; null for no limit.</summary>
    internal SqliteMemory? Memory { get; init; }

    /// <summary>The extensions with which <see cref="History"/> observes writes. A replay itself needs none.</summary>
    internal IReadOnlyList<SqliteExtension> Extensions { get; init; } = [];

    /// <summary>Creates the state machine in a given directory, if the group's state isn't a SQL database.</summary>
    internal Func<string, IStateMachine>? CreateMachine { get; init; }

    /// <summary>The state machine, which holds the state at <see cref="Applied"/>.</summary>
    internal IStateMachine Machine => _machine ?? throw new InvalidOperationException("The replay has not begun.");

    /// <summary>The registry of groups at <see cref="Applied"/>, if this is the default group.</summary>
    internal GroupRegistry Groups => _replay!.Groups;

    /// <summary>The last entry applied to the database.</summary>
    internal EntryId Applied => _replay?.Applied ?? default;

    /// <summary>The timestamp of the last applied write.</summary>
    /// <remarks>The log time would stay in the future after a clock that was ahead has been corrected.</remarks>
    internal DateTimeOffset Time { get; private set; }

    /// <summary>The last entry read from the archive, or null if a snapshot was enough.</summary>
    internal StoredEntry? Read { get; private set; }

    /// <summary>Whether the last applied entry was void, or its effects were dropped.</summary>
    internal bool IsLastIneffective => _ineffective == Applied.Index;

    /// <summary>
    /// Whether the database replicates effects at this point, so that its page checksum was verified.
    /// </summary>
    internal bool ReplicatesEffects => _replay is { ReplicatesEffects: true };

    /// <summary>The epoch of <see cref="Applied"/>.</summary>
    internal Epoch Epoch => _history!.Epoch;

    /// <summary>Whether the archive ends before the requested time.</summary>
    internal bool IsEnd { get; private set; }

    /// <summary>Waits for work, and calls an action about once a second until the work completes.</summary>
    internal static async Task<T> WatchAsync<T>(Task<T> work, Action onSlow, TimeProvider clock)
    {
        while (!work.IsCompleted)
        {
            try
            {
                return await work.WaitAsync(DiskFullTimeout, clock);
            }
            catch (TimeoutException)
            {
                // The work may have completed since the timeout.
                onSlow();
            }
        }

        return await work;
    }

    /// <summary>Restores the state at a restore point.</summary>
    /// <param name="restorePoint">
    /// The restore point. The first call accepts any restore point. Subsequent calls must specify a later one, by entry
    /// rather than by time.
    /// </param>
    /// <param name="cancellation">Cancels the restore.</param>
    /// <exception cref="RestorePointUnavailableException">The archive can't restore that point.</exception>
    /// <exception cref="ArchiveException">The storage doesn't respond, or the archive is unreadable.</exception>
    /// <exception cref="LibraryMismatchException">The nodes used a different SQLite library.</exception>
    /// <exception cref="ApplyHaltedException">SQLite behaves differently here than on the nodes.</exception>
    /// <exception cref="AmbiguousTimeException">A wrong clock hides which state belongs to the time.</exception>
    internal async Task GoToAsync(RestorePoint restorePoint, CancellationToken cancellation)
    {
        _listed ??= await source.ReadAsync(cancellation);
        _clock = restorePoint.Time is { } requested ? new(requested) : null;
        restorePoint = restorePoint with { Epoch = restorePoint.Epoch ?? source.Epoch };
        EpochTimeline? timeline = restorePoint is { Time: not null, Epoch: null }
            ? await EpochTimeline.ReadAsync(source, _listed, time.GetUtcNow(), cancellation)
            : null;

        // The end is fixed by the first listing, so that it doesn't recede when objects turn out to be unreadable.
        var planner = new RestorePlanner(restorePoint, _listed, time.GetUtcNow(), timeline);
        while (true)
        {
            (_history, RestorePlan plan, bool canResume) = planner.Plan(Usable(), Reached(), _cause);
            try
            {
                if (!canResume)
                {
                    await BeginAsync(plan.Base, restorePoint, cancellation);
                }

                if (await FollowAsync(plan, cancellation) && !await FindsMissedSkipAsync(Applied.Index, cancellation))
                {
                    IsEnd = plan.IsEnd;
                    await VerifyAsync(plan, cancellation);
                    return;
                }

                // Start over, now that the log has revealed a skipped entry whose marker is missing.
                await DisposeAsync();
            }
            catch (ArchiveException exception) when (exception.IsOfObject && _excluded.Add(exception.Object!))
            {
                // A tail is deleted after being sealed. A new listing shows the segment with the same entries.
                _cause = exception;
                _listed = exception.Error == ArchiveError.NotFound ? await source.ReadAsync(cancellation) : _listed;
            }
        }
    }

    /// <summary>Restores a restore point or, if that is impossible, the nearest earlier one that works.</summary>
    /// <returns>The reason why an earlier point was restored, or null if the requested one was.</returns>
    /// <inheritdoc cref="GoToAsync"/>
    internal async Task<Exception?> GoToOrBeforeAsync(RestorePoint restorePoint, CancellationToken cancellation)
    {
        Exception? reason = null;
        while (true)
        {
            try
            {
                await GoToAsync(restorePoint, cancellation);
                return reason;
            }
            catch (Exception exception) when (FallbackFor(exception) is { } earlier && !(earlier >= restorePoint.Last))
            {
                reason ??= exception;
                restorePoint = RestorePoint.After(earlier) with
                {
                    Epoch = (exception as RestorePointUnavailableException)?.EarlierEpoch ?? _history?.Epoch,
                };
                if (exception is not RestorePointUnavailableException || _clock is not null)
                {
                    await DisposeAsync();
                }
            }
        }
    }

    /// <summary>Returns the entries of an epoch according to the last listing.</summary>
    internal IndexRange? EntriesOf(Epoch epoch) =>
        _listed!.Histories.FirstOrDefault(each => each.Epoch == epoch)?.Known;

    /// <summary>Lists the archive again, and continues toward an entry as far as the archive reaches.</summary>
    /// <inheritdoc cref="GoToAsync" path="/exception"/>
    internal async Task AdvanceAsync(Epoch epoch, LogIndex last, CancellationToken cancellation)
    {
        _listed = await source.ReadAsync(cancellation);
        if (EntriesOf(epoch) is { } known && known.Last > Applied.Index)
        {
            RestorePoint goal = RestorePoint.After(known.Last < last ? known.Last : last);
            await GoToAsync(goal with { Epoch = epoch }, cancellation);
        }
    }

    /// <summary>Writes the database as a plain SQLite file, without Graft's internal data.</summary>
    /// <exception cref="QueryFailedException">The copy failed, for example for lack of disk space.</exception>
    internal async Task CopyAsync(Stream target, CancellationToken cancellation) =>
        await ((SqliteStateMachine)Machine).BackupAsync(target, cancellation: cancellation);

    /// <summary>Computes the state's digest, the same way that nodes do.</summary>
    internal async Task<UInt128> DigestAsync(CancellationToken cancellation)
    {
        using IStateDigest digest = (await ((IDigest)Machine).BeginDigestAsync())!;
        return await digest.ComputeAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        if (_replay is { } replay)
        {
            _replay = null;
            await replay.DisposeAsync();
        }
    }

    private static LogIndex? FallbackFor(Exception exception) =>
        exception switch
        {
            RestorePointUnavailableException unavailable => unavailable.Earlier,
            AmbiguousTimeException ambiguous => ambiguous.Earliest,
            LibraryMismatchException mismatch => mismatch.Snapshot,
            _ => null,
        };

    private GroupHistory[] Usable() =>
        [
            .. _listed!.Histories.Select(history =>
                _excluded.Aggregate(history, static (rest, name) => rest.Without(name))
            ),
        ];

    // Describes the applied state as a base snapshot, so that a plan can continue from there.
    private ArchivedBase? Reached() =>
        _replay is { HasStopped: false }
            ? new(new(source.Cluster, source.Group, _history!.Epoch, Applied, _replay.Time, Upload: 0), 0, 0, 0)
            : null;

    private async Task VerifyAsync(RestorePlan plan, CancellationToken cancellation)
    {
        if (_clock is null)
        {
            if (Applied.Index != plan.Last)
            {
                throw new InvalidDataException($"The replay ended at entry {Applied.Index} instead of {plan.Last}.");
            }

            return;
        }

        await _clock.VerifyAsync(source, _history!, Applied.Index, time.GetUtcNow(), cancellation);

        // The time is before the first write. Report that rather than restoring an empty database.
        if (_replay!.Time == DateTimeOffset.UnixEpoch)
        {
            throw new RestorePointUnavailableException(Usable(), new(Plan: null, RestoreObstacle.TooOld), _cause);
        }
    }

    private async Task<bool> FindsMissedSkipAsync(LogIndex last, CancellationToken cancellation) =>
        (await _skips.FindAfterAsync(_history!, last, cancellation)).Exists(entry =>
            entry <= last && !_skipped.Contains(entry)
        );

    // A replay that crosses a change of SQLite library needs both libraries. If the user supplies one, the state
    // machine finds the bundled one among its saved copies.
    private void OfferBundledLibrary(string database)
    {
        if (library is not null && SqliteLibrary.Load(null).FindFile() is { } bundled)
        {
            string engines = Directory.CreateDirectory(Path.Join(database, "engines")).FullName;
            File.Copy(bundled, Path.Join(engines, "bundled.library"));
        }
    }

    private async Task BeginAsync(ArchivedBase? from, RestorePoint goal, CancellationToken cancellation)
    {
        await DisposeAsync();
        _snapshot = from?.Last;
        History?.StartAfter(_snapshot ?? default);
        if (_attempt > 0)
        {
            Directory.Delete(Path.Join(scratch, $"{_attempt}"), recursive: true);
        }

        string directory = Path.Join(scratch, $"{++_attempt}");
        Directory.CreateDirectory(directory);
        _skipped = await _skips.ReadAsync(_history!, from?.Last ?? default, cancellation);
        var options = new ReplayOptions
        {
            Until = goal.Time ?? DateTimeOffset.MaxValue,
            Skipped = _skipped,
            OnIneffective = entry => _ineffective = entry,
        };
        string database = Path.Join(directory, "database");
        OfferBundledLibrary(database);
        string file = Path.Join(directory, SnapshotFile);
        try
        {
            SnapshotReader? snapshot = null;
            if (from is not null)
            {
                await DownloadAsync(from, file, cancellation);
                snapshot = SnapshotTools.Open(new FileDisk(directory), SnapshotFile);
            }

            _machine = CreateMachine?.Invoke(database)
                ?? new SqliteStateMachine(
                    new SqliteOptions
                    {
                        Directory = database,
                        Library = library,
                        DigestBytesPerSecond = DigestBytesPerSecond,
                        Observer = History,
                        Extensions = Extensions,
                        Memory = Memory,
                    }
                );
            var context = new MachineContext(source.Cluster, new NodeId(1), source.Group);
            _replay = await FailIfFullAsync(LogReplay.BeginAsync(_machine, context, snapshot, options));
            _clock?.Reset(_replay.Time);
            Time = from?.Name.Time < _replay.Time ? from.Name.Time : _replay.Time;
        }
        catch (Exception exception)
            when (from is not null && exception is SnapshotException or InvalidDataException or ArgumentException)
        {
            // The snapshot is corrupt, later than the target, or includes a skipped entry. An older one may still work.
            throw new ArchiveException(
                ArchiveError.Damaged,
                $"Base snapshot {from.Name} is unusable: {exception.Message}",
                exception
            )
            {
                Object = $"{from.Name}-",
            };
        }
        finally
        {
            File.Delete(file);
        }
    }

    // On a full disk the state machine waits for space to be freed, as a node should. A restore must report the error
    // to the user instead.
    private Task<T> FailIfFullAsync<T>(Task<T> work) =>
        _machine is IMachineStop stop ? WatchAsync(work, stop.Abandon, time) : work;

    private async Task DownloadAsync(ArchivedBase from, string file, CancellationToken cancellation)
    {
        using BaseDownload download = from.Open(source.Store, source.Keys);
        await using FileStream target = File.Create(file);
        byte[] buffer = new byte[BlockHeader.ContentMax];
        long done = 0;
        while (await download.ReadAsync(buffer, cancellation) is > 0 and int count)
        {
            await target.WriteAsync(buffer.AsMemory(0, count), cancellation);
            done += count;
            Loading?.Invoke(done, download.Length);
        }
    }

    // Returns false if the replay must start over, because it lacked a skipped entry.
    private async Task<bool> FollowAsync(RestorePlan plan, CancellationToken cancellation)
    {
        ulong first = Applied.Index.Value;
        using var reader = new PlanReader(source.Store, source.Keys, _history!, plan);
        while (!_replay!.HasStopped && await reader.ReadAsync(cancellation) is { Count: > 0 } page)
        {
            cancellation.ThrowIfCancellationRequested();
            if (page.Any(entry => _skips.Add(entry) is { } skipped && !_skipped.Contains(skipped)))
            {
                return false;
            }

            try
            {
                await FailIfFullAsync(_replay.ApplyAsync(page));
            }
            catch (ApplyHaltedException halted)
                when (halted.InnerException is SqliteLibraryException { RequiredEngine: { } needed })
            {
                throw new LibraryMismatchException(needed, _snapshot, halted);
            }
            catch (ApplyHaltedException halted)
            {
                if (await FindsMissedSkipAsync(halted.Index, cancellation))
                {
                    return false;
                }

                throw;
            }

            foreach (StoredEntry entry in page.TakeWhile(each => each.Id.Index <= Applied.Index))
            {
                _clock?.Applied(entry);
                Time = EffectsEntry.IsPart(entry) ? Time : EntryText.TimeOf(entry.Kind, entry.Payload) ?? Time;
            }

            Read = page[^1];
            Applying?.Invoke((long)(Applied.Index.Value - first), (long)(plan.Last.Value - first));
        }

        return true;
    }
}
