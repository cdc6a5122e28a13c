using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Makes a group's database as it was at some moment, and goes on from there to later ones.</summary>
/// <remarks>
/// Objects that are damaged are left out if others have the same entries. Tails that are sealed and deleted meanwhile
/// are looked up again. Not thread-safe.
/// </remarks>
/// <param name="source">The archive.</param>
/// <param name="scratch">A directory of its own. It needs room for a snapshot and three times the database.</param>
/// <param name="library">A library of SQLite, as <see cref="SqliteOptions.Library"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class GroupReplay(GroupSource source, string scratch, string? library, TimeProvider time)
    : IAsyncDisposable
{
    private const string SnapshotFile = "base";

    private static readonly TimeSpan RoomPatience = TimeSpan.FromSeconds(1);

    // Nobody else needs the disk.
    private const long DigestBytesPerSecond = 1L << 40;

    private readonly HashSet<string> _left = new(StringComparer.Ordinal);
    private IReadOnlyList<GroupHistory>? _listed;
    private GroupHistory? _history;
#pragma warning disable CA2213 // The replay disposes it.
    private SqliteStateMachine? _machine;
#pragma warning restore CA2213
    private LogReplay? _replay;
    private Exception? _cause;
    private int _begun;
    private LogIndex? _snapshot;

    /// <summary>Told how much of the snapshot was read, and of how much.</summary>
    internal Action<long, long>? Loading { get; init; }

    /// <summary>Told how many entries were applied, and of how many.</summary>
    internal Action<long, long>? Applying { get; init; }

    /// <summary>The last entry that is in the database.</summary>
    internal EntryId Applied => _replay?.Applied ?? default;

    /// <summary>The log's time there.</summary>
    internal DateTimeOffset Time => _replay?.Time ?? default;

    /// <summary>The last entry that was read for it; null if a snapshot was enough.</summary>
    internal StoredEntry? Read { get; private set; }

    /// <summary>The archive ends before the time that was asked for.</summary>
    internal bool IsEnd { get; private set; }

    /// <summary>Makes the state of a moment.</summary>
    /// <param name="moment">
    /// The first one may be any. Those after it have to be later, and named by their last entry.
    /// </param>
    /// <param name="cancellation">It isn't wanted any more.</param>
    /// <exception cref="MissingMomentException">The archive doesn't have it.</exception>
    /// <exception cref="ArchiveException">The storage doesn't answer, or the archive can't be read.</exception>
    /// <exception cref="OtherLibraryException">The nodes had another SQLite.</exception>
    /// <exception cref="ApplyHaltedException">SQLite computes otherwise here than on the nodes.</exception>
    internal async Task GoToAsync(Moment moment, CancellationToken cancellation)
    {
        _listed ??= await source.ListAsync(cancellation);
        while (true)
        {
            RestorePlan plan = Plan(moment, out bool goesOn);
            Moment goal = moment.Time is null ? Moment.After(plan.Last) : moment;
            try
            {
                if (!goesOn)
                {
                    await BeginAsync(plan.Base, goal, cancellation);
                }

                await FollowAsync(plan, cancellation);
                IsEnd = plan.IsEnd;

                // Before the first write there was nothing. Nobody wants that back.
                if (moment.Time is not null && Time == DateTimeOffset.UnixEpoch)
                {
                    throw new MissingMomentException(_listed, new(Plan: null, RestoreObstacle.TooOld), _cause);
                }

                return;
            }
            catch (ArchiveException unread)
                when (unread is { Object: { } name, Error: ArchiveError.NotFound or ArchiveError.Damaged }
                    && _left.Add(name))
            {
                // A tail is deleted when its entries are sealed. A new listing shows where.
                _cause = unread;
                _listed = unread.Error == ArchiveError.NotFound ? await source.ListAsync(cancellation) : _listed;
            }

            moment = goal;
        }
    }

    /// <summary>Writes the database into a file, without anything of Graft's.</summary>
    /// <exception cref="QueryFailedException">There is no room for the copy, say.</exception>
    internal async Task CopyAsync(Stream target, CancellationToken cancellation) =>
        await _machine!.BackupAsync(target, cancellation: cancellation);

    /// <summary>What nodes say of their states, of this one.</summary>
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

    private RestorePlan Plan(Moment moment, out bool goesOn)
    {
        GroupHistory[] histories =
        [
            .. _listed!.Select(history => _left.Aggregate(history, static (rest, name) => rest.Without(name))),
        ];

        // What has been applied stands for a base, so that the log is read from there on.
        goesOn = _replay is not null;
        if (goesOn && Array.Find(histories, history => history.Epoch == _history!.Epoch) is { } same)
        {
            var name = new BaseName(source.Cluster, source.Group, same.Epoch, Applied, Time, Upload: 0);
            var reached = new ArchivedBase(name, Parts: 0, FileBytes: 0, Bytes: 0);
            _history = new(same.Group, same.Epoch, same.Pieces, [reached], same.Skips);
            if (moment.PlanIn(_history).Plan is { } further)
            {
                return further;
            }
        }

        goesOn = false;
        RestoreAnswer answer = new(Plan: null, RestoreObstacle.NotYet);
        foreach (GroupHistory history in histories)
        {
            answer = moment.PlanIn(history);
            if (answer.Plan is { } plan)
            {
                _history = history;
                return plan;
            }

            // An older epoch may have what is older.
            if (answer.Obstacle != RestoreObstacle.TooOld)
            {
                break;
            }
        }

        throw new MissingMomentException(histories, answer, _cause);
    }

    private async Task BeginAsync(ArchivedBase? from, Moment goal, CancellationToken cancellation)
    {
        await DisposeAsync();
        _snapshot = from?.Last;
        if (_begun > 0)
        {
            Directory.Delete(Path.Join(scratch, $"{_begun}"), recursive: true);
        }

        string directory = Path.Join(scratch, $"{++_begun}");
        Directory.CreateDirectory(directory);
        IReadOnlyList<LogIndex> skipped =
            await SkipMark.ReadAsync(source.Store, _history!.Skips, source.Keys, cancellation);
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

            _machine = new SqliteStateMachine(new SqliteOptions
            {
                Directory = Path.Join(directory, "database"),
                Library = library,
                DigestBytesPerSecond = DigestBytesPerSecond,
            });
            var context = new MachineContext(source.Cluster, new NodeId(1), source.Group);
            _replay = await FailIfFullAsync(LogReplay.BeginAsync(_machine, context, snapshot, options));
        }
        catch (Exception unfit) when (from is not null
            && unfit is SnapshotException or InvalidDataException or ArgumentException)
        {
            // It's damaged, later than the goal, or has an entry that is passed over: an older one may do.
            throw new ArchiveException(ArchiveError.Damaged, $"{from.Name} can't be used: {unfit.Message}", unfit)
            {
                Object = $"{from.Name}-",
            };
        }
        finally
        {
            File.Delete(file);
        }
    }

    // Where a disk is full, a node waits until somebody has made room. Here the user is to hear of it.
    private async Task<T> FailIfFullAsync<T>(Task<T> work)
    {
        while (true)
        {
            try
            {
                return await work.WaitAsync(RoomPatience, time);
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
        byte[] piece = new byte[BlockHead.ContentMax];
        long done = 0;
        while (await download.ReadAsync(piece, cancellation) is > 0 and int count)
        {
            await target.WriteAsync(piece.AsMemory(0, count), cancellation);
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
            catch (ApplyHaltedException halted) when (halted.InnerException is SqliteLibraryException other)
            {
                // It says which one the nodes had, and then what a node needs.
                string needed = other.Message.Split(". ")[0];
                throw new OtherLibraryException(needed, _snapshot, halted);
            }

            Read = page[^1];
            Applying?.Invoke((long)(Applied.Index.Value - first), (long)(plan.Last.Value - first));
        }
    }
}
