using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Produces a backup from new snapshots of a node's groups, with one snapshot open at a time.</summary>
/// <param name="runtime">The node's groups.</param>
/// <param name="allowStale">Whether to skip the linearizable read before each snapshot.</param>
/// <param name="readTimeout">The timeout of each read, or zero for the default.</param>
internal sealed class BackupWriter(NodeRuntime runtime, bool allowStale, TimeSpan readTimeout)
{
    private const int ChunkBytes = 1 << 20;
    private const int OpenAttempts = 3;

    /// <summary>Whether to omit the groups that can't be captured. The default group is always required.</summary>
    internal bool AllowsPartial { get; init; }

    /// <summary>The longest wait for each group's snapshot.</summary>
    internal TimeSpan SnapshotTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>The description of the backup, or null until the last chunk has been produced.</summary>
    internal BackupInfo? Info { get; private set; }

    /// <summary>
    /// Returns the backup in chunks. A chunk is never empty, and is valid until the next is requested.
    /// </summary>
    internal async IAsyncEnumerable<ReadOnlyMemory<byte>> ProduceAsync(
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        long created = runtime.Clock.WallTicks;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        SortedDictionary<GroupId, LogIndex> indexes = [];
        byte[] buffer = new byte[ChunkBytes];
        long bytes = 0;
        List<GroupId> groups = [GroupRegistry.First];
        SortedSet<GroupId> missing = [];
        for (int i = 0; i < groups.Count; i++)
        {
            if (missing.Contains(groups[i]))
            {
                yield return Hashed(BackupFormat.EncodeGroupHeader(groups[i], EntryId.Zero, contentBytes: 0));
                continue;
            }

            if (i == 0 || !AllowsPartial)
            {
                await CatchUpAsync(groups[i], cancellation);
                await CaptureAsync(groups[i], cancellation);
            }

            using SnapshotReader snapshot = await OpenAsync(groups[i]);
            if (i == 0)
            {
                groups.AddRange(ListOtherGroups(snapshot));
                missing = AllowsPartial ? await CaptureAvailableAsync(groups[1..], cancellation) : missing;
                yield return Hashed(
                    BackupFormat.EncodeHeader(runtime.Identity.Cluster, created, groups.Count, missing.Count > 0)
                );
            }

            indexes.Add(groups[i], snapshot.Snapshot.Last.Index);
            yield return Hashed(
                BackupFormat.EncodeGroupHeader(groups[i], snapshot.Snapshot.Last, snapshot.ContentBytes)
            );
            for (long offset = 0; offset < snapshot.ContentBytes; offset += ChunkBytes)
            {
                // The caller may be a thread that serves many connections, and must not wait for the disk.
                await Task.Yield();
                cancellation.ThrowIfCancellationRequested();
                yield return Hashed(buffer.AsMemory(0, snapshot.Read(buffer, offset)));
            }
        }

        yield return hash.GetHashAndReset();
        DateTimeOffset createdAt = DateTimeOffset.UnixEpoch.AddTicks(created);
        Info = new BackupInfo(runtime.Identity.Cluster, createdAt, indexes, bytes + SHA256.HashSizeInBytes)
        {
            MissingGroups = [.. missing],
        };

        ReadOnlyMemory<byte> Hashed(ReadOnlyMemory<byte> chunk)
        {
            hash.AppendData(chunk.Span);
            bytes += chunk.Length;
            return chunk;
        }
    }

    // The registry also has the groups that this node doesn't host, which must never be omitted silently.
    // A running group may be newer than the snapshot, or may have been created before there was a registry.
    private IEnumerable<GroupId> ListOtherGroups(SnapshotReader first)
    {
        var state = new SystemState();
#pragma warning disable CA2000 // Disposing the stream would close the caller's snapshot.
        state.Restore(new SnapshotContentReader(first));
#pragma warning restore CA2000
        IEnumerable<GroupId> running = runtime
            .AllGroups()
            .Where(static group => group.View is { Removed: null, Membership.Members.IsEmpty: false })
            .Select(static group => group.Id);
        return state
            .Groups.Live.Union(running)
            .Where(id => id != GroupRegistry.First && !state.Groups.IsDeleted(id) && !runtime.IsDeleted(id))
            .Order();
    }

    // Returns the groups that failed. The header depends on them, so all snapshots are taken in advance.
    private async Task<SortedSet<GroupId>> CaptureAvailableAsync(List<GroupId> groups, CancellationToken cancellation)
    {
        // The reads run concurrently, so that the timeouts of unavailable groups don't add up.
        bool[] isCurrent = await ContextTasks.WhenAllAsync(
            groups.Select(id => SucceedsAsync(CatchUpAsync(id, cancellation)))
        );
        SortedSet<GroupId> missing = [];
        foreach ((int i, GroupId id) in groups.Index())
        {
            if (!isCurrent[i] || !await SucceedsAsync(CaptureAsync(id, cancellation)))
            {
                missing.Add(id);
            }
        }

        return missing;

        async Task<bool> SucceedsAsync(Task step)
        {
            try
            {
                await step;
                return true;
            }
            catch (Exception failure)
                when (failure is not InvariantViolationException && !cancellation.IsCancellationRequested)
            {
                // The application's state machine may throw anything.
                return false;
            }
        }
    }

    private GroupActor Find(GroupId id) =>
        runtime.FindOrCreate(id)
        ?? throw new ReadFailedException(
            RejectReason.NoSuchGroup,
            runtime.IsDeleted(id)
                ? $"{id} was deleted during the backup. Retry the backup."
                : $"The cluster has the group {id}, but the application on {runtime.Identity.Node} has no state "
                    + "machine for it. Create the backup on a node that hosts all groups."
        );

    private async Task CatchUpAsync(GroupId id, CancellationToken cancellation)
    {
        ReadConsistency consistency = allowStale ? ReadConsistency.Local : ReadConsistency.Linearizable;
        await Find(id).ReadAsync(consistency, query: null, readTimeout, cancellation);
    }

    private async Task CaptureAsync(GroupId id, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(SnapshotTimeout, runtime.Clock.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            await ContextTasks.WaitAsync(Find(id).TakeSnapshotAsync(), either.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new ReadFailedException(
                RejectReason.None,
                $"The snapshot of {id} timed out. Increase --timeout, or check the application's state machine."
            );
        }
    }

    private async Task<SnapshotReader> OpenAsync(GroupId id)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await Find(id).OpenSnapshotAsync()
                    ?? throw new ReadFailedException(
                        RejectReason.NoSuchGroup,
                        $"{runtime.Identity.Node} doesn't have the state of {id}. Create the backup on another node."
                    );
            }
            catch (SnapshotException replaced) when (replaced.Error == SnapshotError.NotFound && attempt < OpenAttempts)
            {
                // A newer snapshot has replaced this one, and serves equally well.
            }
        }
    }
}
