using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Rebuilds a group's database at a restore point, and can then advance to later restore points.</summary>
/// <remarks>
/// Corrupt objects are skipped if other objects contain the same entries. If a tail is sealed and deleted during the
/// replay, the archive is listed again. Not thread-safe.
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
    private IReadOnlyList<GroupHistory>? _listed;
    private GroupHistory? _history;
#pragma warning disable CA2213 // Disposed by _replay.
    private SqliteStateMachine? _machine;
#pragma warning restore CA2213
    private LogReplay? _replay;
    private Exception? _cause;
    private int _attempt;
    private LogIndex? _snapshot;

    /// <summary>Receives the number of snapshot bytes downloaded and the total.</summary>
    internal Action<long, long>? Loading { get; init; }

    /// <summary>Receives the number of entries applied and the total.</summary>
    internal Action<long, long>? Applying { get; init; }

    /// <summary>The last entry applied to the database.</summary>
    internal EntryId Applied => _replay?.Applied ?? default;

    /// <summary>The log's timestamp at the last applied entry.</summary>
    internal DateTimeOffset Time => _replay?.Time ?? default;

    /// <summary>The last entry read from the archive, or null if a snapshot was enough.</summary>
    internal StoredEntry? Read { get; private set; }

    /// <summary>Whether the archive ends before the requested time.</summary>
    internal bool IsEnd { get; private set; }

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
    internal async Task GoToAsync(RestorePoint restorePoint, CancellationToken cancellation)
    {
        _listed ??= await source.ListAsync(cancellation);
        while (true)
        {
            RestorePlan plan = Plan(restorePoint, out bool canResume);
            RestorePoint goal = restorePoint.Time is null ? RestorePoint.After(plan.Last) : restorePoint;
            try
            {
                if (!canResume)
                {
                    await BeginAsync(plan.Base, goal, cancellation);
                }

                await FollowAsync(plan, cancellation);
                IsEnd = plan.IsEnd;

                // The time is before the first write. Report that rather than restoring an empty database.
                if (restorePoint.Time is not null && Time == DateTimeOffset.UnixEpoch)
                {
                    throw new RestorePointUnavailableException(
                        _listed,
                        new(Plan: null, RestoreObstacle.TooOld),
                        _cause
                    );
                }

                return;
            }
            catch (ArchiveException exception)
                when (exception is { Object: { } name, Error: ArchiveError.NotFound or ArchiveError.Damaged }
                    && _excluded.Add(name)
                )
            {
                // A tail is deleted after being sealed. A new listing shows the segment with the same entries.
                _cause = exception;
                _listed = exception.Error == ArchiveError.NotFound ? await source.ListAsync(cancellation) : _listed;
            }

            restorePoint = goal;
        }
    }

    /// <summary>Writes the database as a plain SQLite file, without Graft's internal data.</summary>
    /// <exception cref="QueryFailedException">The copy failed, for example for lack of disk space.</exception>
    internal async Task CopyAsync(Stream target, CancellationToken cancellation) =>
        await _machine!.BackupAsync(target, cancellation: cancellation);

    /// <summary>Computes the state's digest, the same way that nodes do.</summary>
    internal async Task<UInt128> DigestAsync(CancellationToken cancellation)
    {
        using IStateDigest digest = (await _machine!.BeginDigestAsync())!;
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

    private RestorePlan Plan(RestorePoint restorePoint, out bool canResume)
    {
        GroupHistory[] histories =
        [
            .. _listed!.Select(history => _excluded.Aggregate(history, static (rest, name) => rest.Without(name))),
        ];

        // Treat the applied state as a base snapshot, so that the plan reads the log from there.
        canResume = _replay is not null;
        if (canResume && Array.Find(histories, history => history.Epoch == _history!.Epoch) is { } same)
        {
            var name = new BaseName(source.Cluster, source.Group, same.Epoch, Applied, Time, Upload: 0);
            var reached = new ArchivedBase(name, Parts: 0, FileBytes: 0, Bytes: 0);
            _history = new(same.Group, same.Epoch, same.Pieces, [reached], same.Skips);
            if (restorePoint.PlanIn(_history).Plan is { } further)
            {
                return further;
            }
        }

        canResume = false;
        RestorePlanResult result = new(Plan: null, RestoreObstacle.NotYet);
        foreach (GroupHistory history in histories)
        {
            result = restorePoint.PlanIn(history);
            if (result.Plan is { } plan)
            {
                _history = history;
                return plan;
            }

            // An earlier epoch may cover a point that is too old for this one.
            if (result.Obstacle != RestoreObstacle.TooOld)
            {
                break;
            }
        }

        throw new RestorePointUnavailableException(histories, result, _cause);
    }

    private async Task BeginAsync(ArchivedBase? from, RestorePoint goal, CancellationToken cancellation)
    {
        await DisposeAsync();
        _snapshot = from?.Last;
        if (_attempt > 0)
        {
            Directory.Delete(Path.Join(scratch, $"{_attempt}"), recursive: true);
        }

        string directory = Path.Join(scratch, $"{++_attempt}");
        Directory.CreateDirectory(directory);
        IReadOnlyList<LogIndex> skipped = await SkipMark.ReadAsync(
            source.Store,
            _history!.Skips,
            source.Keys,
            cancellation
        );
        var options = new ReplayOptions { Until = goal.Time ?? DateTimeOffset.MaxValue, Skipped = skipped };
        string file = Path.Join(directory, SnapshotFile);
        try
        {
            SnapshotReader? snapshot = null;
            if (from is not null)
            {
                await DownloadAsync(from, file, cancellation);
                snapshot = SnapshotTools.Open(new FileDisk(directory), SnapshotFile);
            }

            _machine = new SqliteStateMachine(
                new SqliteOptions
                {
                    Directory = Path.Join(directory, "database"),
                    Library = library,
                    DigestBytesPerSecond = DigestBytesPerSecond,
                }
            );
            var context = new MachineContext(source.Cluster, new NodeId(1), source.Group);
            _replay = await FailIfFullAsync(LogReplay.BeginAsync(_machine, context, snapshot, options));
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
    private async Task<T> FailIfFullAsync<T>(Task<T> work)
    {
        while (true)
        {
            try
            {
                return await work.WaitAsync(DiskFullTimeout, time);
            }
            catch (TimeoutException) when (!work.IsCompleted)
            {
                _machine!.Abandon();
            }
        }
    }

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

    private async Task FollowAsync(RestorePlan plan, CancellationToken cancellation)
    {
        ulong first = Applied.Index.Value;
        using var reader = new PlanReader(source.Store, source.Keys, _history!, plan);
        while (!_replay!.HasStopped && await reader.ReadAsync(cancellation) is { Count: > 0 } page)
        {
            try
            {
                await FailIfFullAsync(_replay.ApplyAsync(page));
            }
            catch (ApplyHaltedException halted)
                when (halted.InnerException is SqliteLibraryException { RequiredEngine: { } needed })
            {
                throw new LibraryMismatchException(needed, _snapshot, halted);
            }

            Read = page[^1];
            Applying?.Invoke((long)(Applied.Index.Value - first), (long)(plan.Last.Value - first));
        }
    }
}
