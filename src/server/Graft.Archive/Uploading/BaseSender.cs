using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads a group's base snapshots, one at a time. Thread-safe.</summary>
internal sealed class BaseSender(
    ArchiveLocation archive,
    IArchivedGroup group,
    NodeId node,
    DamageWatch damage,
    TimeProvider time,
    Uptime clock
)
{
    // Little is lost by abandoning an upload that hasn't stored a part yet.
    private const int TriesWithoutProgress = 3;

    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(200);

    private int _isBusy;

    /// <summary>The failures of automatic uploads.</summary>
    internal FailureTracker Failures { get; } = new();

    internal RepairBackoff Backoff { get; } = new(clock);

    /// <summary>When the last upload completed, by the monotonic clock.</summary>
    internal TimeSpan? SentAt { get; private set; }

    /// <summary>Whether a node uploaded a base snapshot. The upload ID starts with a hash of the node's ID.</summary>
    internal static bool IsFrom(BaseName name, NodeId node) => name.Upload >> 32 == HashOf(node);

    /// <summary>Uploads a base snapshot, unless an upload is in progress or the last one was too recent.</summary>
    /// <returns>Whether a snapshot was uploaded. Errors are recorded in <see cref="Failures"/>.</returns>
    internal async Task<bool> TrySendAsync(CancellationToken cancellation)
    {
        if (!Backoff.IsDue || Interlocked.Exchange(ref _isBusy, 1) == 1)
        {
            return false;
        }

        TimeSpan begun = clock.Now;
        try
        {
            return await SendAsync(isRequested: false, cancellation) is not null;
        }
        catch (Exception failure)
            when (failure
                    is ArchiveException
                        or SnapshotException
                        or DiskException
                        or IOException
                        or NotSupportedException
            )
        {
            Fail(failure);
            return false;
        }
        finally
        {
            Backoff.Record(clock.Now - begun);
            Volatile.Write(ref _isBusy, 0);
        }
    }

    /// <summary>Uploads a base snapshot with all writes committed so far, and reads the snapshot back.</summary>
    /// <exception cref="ArchiveException">The snapshot wasn't stored.</exception>
    internal async Task<ArchivedBase> SendNowAsync(CancellationToken cancellation)
    {
        while (Interlocked.Exchange(ref _isBusy, 1) == 1)
        {
            await Task.Delay(BusyPause, time, cancellation);
        }

        try
        {
            ArchivedBase sent = await SendAsync(isRequested: true, cancellation)
                ?? throw new ArchiveException(ArchiveError.Failed, "This node has no state to take a snapshot of.");
            using BaseDownload download = sent.Open(archive.Store, archive.Keys);
            byte[] buffer = new byte[16 * 1024];
            while (await download.ReadAsync(buffer, cancellation) > 0) { }

            return sent;
        }
        finally
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    private static ulong HashOf(NodeId node) => (node.Value ^ (node.Value >> 32)) & uint.MaxValue;

    private void Fail(Exception failure) =>
        Failures.Fail($"A base snapshot could not be uploaded: {failure.Message}", time.GetUtcNow());

    private async Task<ArchivedBase?> SendAsync(bool isRequested, CancellationToken cancellation)
    {
        // Wait until every committed entry is applied, such as a switch to another SQLite library.
        await group.ConfirmAsync(cancellation);
        Epoch epoch = group.Epoch;
        using SnapshotReader? snapshot = await group.TakeSnapshotAsync(cancellation);
        if (snapshot is null)
        {
            return null;
        }

        // Retention keeps the last base snapshot and the log after it, so never let a damaged one take that place.
        if (damage.Inspect(snapshot))
        {
            throw new ArchiveException(
                ArchiveError.Failed,
                "The database is damaged, so the archive keeps its last intact base snapshot instead."
            );
        }

        EntryId last = snapshot.Snapshot.Last;
        var name = BaseName.Create(archive.Cluster, group.Id, epoch, last, await FindTimeAsync(snapshot, cancellation));
        name = name with { Upload = (HashOf(node) << 32) | (name.Upload & uint.MaxValue) };
        var upload = new BaseUpload(archive.Store, name, archive.Keys, snapshot);
        int parts = 0;
        for (int failures = 0; !upload.IsComplete; )
        {
            try
            {
                await upload.SendNextAsync(cancellation);
                Failures.Succeed();
                (failures, parts) = (0, parts + 1);
            }
            catch (ArchiveException failure)
                when (++failures < (isRequested || parts == 0 ? TriesWithoutProgress : Pauses.Tries))
            {
                if (!isRequested)
                {
                    Fail(failure);
                }

                await Task.Delay(Pauses.After(failures), time, cancellation);
            }
        }

        SentAt = clock.Now;
        return new(name, parts, snapshot.FileBytes, upload.Stored);
    }

    // Returns the time of the snapshot's last writes. Restores compare that time with the log's, so it must be exact.
    // The snapshot's own log time is the second choice, because it stays in the future after a wrong clock.
    private async Task<DateTimeOffset> FindTimeAsync(SnapshotReader snapshot, CancellationToken cancellation)
    {
        const ulong Searched = 100;
        LogIndex last = snapshot.Snapshot.Last.Index;
        LogIndex next = last.Value > Searched ? new(last.Value - Searched) : new(1);
        next = LogIndex.Max(next, (await group.FindStartAsync(cancellation)).Next);
        var times = new List<DateTimeOffset?>();
        while (next <= last && await group.ReadAsync(next, 1 << 20, cancellation) is { Entries: [.., var end] } page)
        {
            times.AddRange(
                page.Entries.Where(entry => entry.Id.Index <= last)
                    .Select(static entry => EntryText.TimeOf(entry.Kind, entry.Payload))
            );
            next = end.Id.Index.Next;
        }

        // A snapshot has no log time only if it contains no command.
        return (next > last ? times.Max() : null) ?? SystemState.ReadTime(snapshot) ?? time.GetUtcNow();
    }
}
