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
        for (int i = 0; i < groups.Count; i++)
        {
            using SnapshotReader snapshot = await SnapshotAsync(groups[i], cancellation);
            if (i == 0)
            {
                groups.AddRange(ListOtherGroups(snapshot));
                yield return Hashed(BackupFormat.EncodeHeader(runtime.Identity.Cluster, created, groups.Count));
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
        Info = new BackupInfo(runtime.Identity.Cluster, createdAt, indexes, bytes + SHA256.HashSizeInBytes);

        ReadOnlyMemory<byte> Hashed(ReadOnlyMemory<byte> chunk)
        {
            hash.AppendData(chunk.Span);
            bytes += chunk.Length;
            return chunk;
        }
    }

    // The registry also has the groups that this node doesn't host, which must fail the backup rather than be omitted.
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
        HashSet<GroupId> deleted =
        [
            .. state.Groups.Groups.Where(static row => row.Value.Members.IsEmpty).Select(static row => row.Key),
        ];
        return state
            .Groups.Groups.Keys.Union(running)
            .Where(id => id != GroupRegistry.First && !deleted.Contains(id) && !runtime.IsDeleted(id))
            .Order();
    }

    private async Task<SnapshotReader> SnapshotAsync(GroupId id, CancellationToken cancellation)
    {
        GroupActor group = runtime.FindOrCreate(id)
            ?? throw new ReadFailedException(
                RejectReason.NoSuchGroup,
                runtime.IsDeleted(id)
                    ? $"{id} was deleted during the backup. Retry the backup."
                    : $"The cluster has the group {id}, but the application on {runtime.Identity.Node} has no state "
                        + "machine for it. Create the backup on a node that hosts all groups."
            );
        ReadConsistency consistency = allowStale ? ReadConsistency.Local : ReadConsistency.Linearizable;
        await group.ReadAsync(consistency, query: null, readTimeout, cancellation);
        await ContextTasks.WaitAsync(group.TakeSnapshotAsync(), cancellation);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await group.OpenSnapshotAsync()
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
