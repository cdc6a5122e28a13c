using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Stores the snapshots of all groups of a node as files. docs/internals/snapshot-format.md defines the format, and the
/// rules (D1) and following.
/// </summary>
/// <remarks>
/// <para>The store is thread-safe. Its writers, receivers and readers are not.</para>
/// <para>
/// After a <see cref="StorageFailedException"/>, every attempt to write, receive, set aside or prune a snapshot throws
/// that exception again. Reading still works.
/// </para>
/// </remarks>
internal sealed partial class SnapshotStore
{
    /// <summary>
    /// The default number of content bytes per chunk. With its header, a chunk exactly fills a pooled 256 KiB buffer.
    /// </summary>
    public const int ChunkBytesDefault = (256 * 1024) - SnapshotFormat.ChunkHeaderBytes;

    private readonly IDisk _disk;
    private readonly ClusterId _cluster;
    private readonly int _chunkBytes;
    private readonly Lock _lock = new();
    private readonly SortedSet<string> _claims = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _pins = new(StringComparer.Ordinal);
    private readonly SortedSet<GroupId> _durable = [];

    // The number of times that a writer or receiver has released the paths that it reserved in _claims. If this number
    // changes while a file is being verified, that file may have been replaced.
    private long _releasedClaims;
    private StorageFailedException? _failure;

    private SnapshotStore(IDisk disk, ClusterId cluster, int chunkBytes) =>
        (_disk, _cluster, _chunkBytes) = (disk, cluster, chunkBytes);

    /// <summary>
    /// Opens the store, and deletes any local snapshots whose writing was interrupted by a crash. Nothing else is
    /// modified.
    /// </summary>
    /// <param name="disk">
    /// The disk that contains, or will contain, <c>snapshots/</c>. No other store may be open on the same disk.
    /// </param>
    /// <param name="cluster">The cluster. Snapshots of other clusters are rejected.</param>
    /// <param name="warnings">
    /// Receives warnings about files that couldn't be deleted. The store opens even on a full or read-only disk.
    /// </param>
    /// <param name="chunkBytes">
    /// The content bytes per chunk for snapshots written here. Received snapshots keep their writer's chunk size.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The chunk size is out of range.</exception>
    /// <exception cref="DiskException">A directory could not be read.</exception>
    public static SnapshotStore Open(
        IDisk disk,
        ClusterId cluster,
        ICollection<SnapshotWarning> warnings,
        int chunkBytes = ChunkBytesDefault
    )
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(warnings);
        ArgumentOutOfRangeException.ThrowIfLessThan(chunkBytes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(chunkBytes, SnapshotFormat.ChunkBytesMax);
        var store = new SnapshotStore(disk, cluster, chunkBytes);
        foreach (GroupId group in store.ListGroups())
        {
            // No fsync: a file that reappears after a crash is deleted at the next start.
            store.DeleteIn(SnapshotPaths.Directory(group), SnapshotPaths.IsWriting, warnings);
        }

        return store;
    }

    /// <summary>Lists the groups that have a snapshot directory, even an empty one, in name order.</summary>
    /// <exception cref="DiskException">The directory could not be read.</exception>
    public IReadOnlyList<GroupId> ListGroups()
    {
        var groups = new List<GroupId>();
        foreach (string name in _disk.ListDirectories(SnapshotPaths.Root))
        {
            if (SnapshotPaths.TryParseGroup(name, out GroupId group))
            {
                groups.Add(group);
            }
        }

        return groups;
    }

    /// <summary>
    /// Starts writing a snapshot of this node's state. <see cref="SnapshotWriter.Complete"/> publishes it.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="snapshot">The log position and the configuration in effect there. The length is ignored.</param>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.Busy"/> if the snapshot is already being written or received, or
    /// <see cref="SnapshotError.NoSpace"/>.
    /// </exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently, in this or an earlier call.
    /// </exception>
    /// <exception cref="DiskException">
    /// The file could not be created, for a reason other than lack of space. Nothing was started.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The configuration has too many members, or the configuration's index is after the snapshot's last entry.
    /// </exception>
    public SnapshotWriter Create(GroupId group, Snapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        byte[] bytes = SnapshotFormat.WriteHeader(_cluster, group, snapshot, _chunkBytes, out SnapshotHeader header);
        string[] claims = [SnapshotPaths.Snapshot(group, snapshot.Last)];
        Claim(claims);
        SnapshotFile? file = null;
        try
        {
            file = SnapshotFile.Create(
                this,
                _disk,
                group,
                header.Snapshot.Last,
                SnapshotPaths.Writing(group, snapshot.Last),
                claims
            );
            file.Append(bytes);
            return new SnapshotWriter(file, header, Crc32C.Of(bytes));
        }
        catch
        {
            if (file is null)
            {
                Release(claims);
            }

            file?.Abandon();
            throw;
        }
    }

    /// <summary>Starts or resumes receiving an exact copy of another node's snapshot file.</summary>
    /// <param name="group">The group.</param>
    /// <param name="snapshot">
    /// The snapshot that the leader announced, including its file length. A partial transfer with the same position and
    /// length is resumed, even after a crash. Any other partial transfer is deleted.
    /// </param>
    /// <exception cref="SnapshotException">
    /// <see cref="SnapshotError.Busy"/> if the group is already receiving a snapshot or this one is being written
    /// locally, or <see cref="SnapshotError.NoSpace"/>.
    /// </exception>
    /// <exception cref="ArgumentOutOfRangeException">The announced length is not positive.</exception>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently, in this or an earlier call.
    /// </exception>
    /// <exception cref="DiskException">
    /// The file could not be created or opened, for a reason other than lack of space. Nothing was started.
    /// </exception>
    public SnapshotReceiver OpenReceive(GroupId group, Snapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentOutOfRangeException.ThrowIfLessThan(snapshot.Bytes, 1, nameof(snapshot));
        string directory = SnapshotPaths.Directory(group);
        string part = SnapshotPaths.Receiving(group, snapshot);
        string[] claims = [SnapshotPaths.Snapshot(group, snapshot.Last), directory + SnapshotPaths.ReceivingSuffix];
        Claim(claims);
        SnapshotFile? file = null;
        SnapshotReceiver? receiver = null;
        try
        {
            DeleteIn(
                directory,
                name => SnapshotPaths.IsReceiving(name) && $"{directory}/{name}" != part,
                warnings: null
            );
            bool isBegun = _disk.FileExists(part);
            file = isBegun
                ? SnapshotFile.Reopen(this, _disk, group, snapshot.Last, part, claims)
                : SnapshotFile.Create(this, _disk, group, snapshot.Last, part, claims);
            receiver = new SnapshotReceiver(
                file,
                snapshot,
                new SnapshotExpectation(_cluster, group, snapshot.Last, snapshot)
            );
            receiver.Resume();
            return receiver;
        }
        catch
        {
            if (file is null)
            {
                Release(claims);
            }

            receiver?.Dispose();
            file?.Close();
            throw;
        }
    }

    /// <summary>Opens a snapshot for restoring or sending. An open snapshot is never pruned.</summary>
    /// <param name="group">The group.</param>
    /// <param name="last">The snapshot's last entry.</param>
    /// <exception cref="SnapshotException">
    /// The snapshot does not exist, has a corrupt header or footer, belongs to another cluster, or has a newer format.
    /// </exception>
    /// <exception cref="DiskException">The file could not be read.</exception>
    public SnapshotReader Open(GroupId group, EntryId last)
    {
        string path = SnapshotPaths.Snapshot(group, last);
        Pin(path);
        IDiskFile? file = null;
        try
        {
            file = _disk.Open(path, DiskAccess.Read);
            SnapshotDescription description = SnapshotTools.Describe(
                path,
                file,
                Expect(group, last),
                out SnapshotHeader header
            );
            return new SnapshotReader(this, path, file, description, header);
        }
        catch (Exception exception)
        {
            file?.Dispose();
            Unpin(path);
            if (exception is DiskException { Error: DiskError.NotFound })
            {
                throw new SnapshotException(
                    SnapshotError.NotFound,
                    path,
                    "the snapshot does not exist.",
                    inner: exception
                );
            }

            throw;
        }
    }

    internal void Release(string[] claims)
    {
        lock (_lock)
        {
            _claims.ExceptWith(claims);
            _releasedClaims++;
        }
    }

    internal void Unpin(string path)
    {
        lock (_lock)
        {
            if (--_pins[path] == 0)
            {
                _pins.Remove(path);
            }
        }
    }

    internal void ThrowIfFailed()
    {
        lock (_lock)
        {
            if (_failure is { } failure)
            {
                throw new StorageFailedException(
                    failure.Operation,
                    failure.Path,
                    (DiskException)failure.InnerException!
                );
            }
        }
    }

    /// <summary>Marks the store as permanently failed, and returns the exception to throw.</summary>
    internal StorageFailedException Fail(DiskException exception)
    {
        var failure = new StorageFailedException(exception.Operation, exception.Path, exception);
        lock (_lock)
        {
            _failure ??= failure;
        }

        return failure;
    }

    /// <summary>
    /// Makes a group's directory and its entries durable (D1 and D2 in docs/internals/snapshot-format.md).
    /// </summary>
    internal void FlushNames(GroupId group)
    {
        try
        {
            _disk.FlushDirectory(SnapshotPaths.Directory(group));
            bool isDurable;
            lock (_lock)
            {
                isDurable = _durable.Contains(group);
            }

            // Fsync the parents on this store's first call for each group, even if the directories already existed:
            // their creator may have crashed before doing so.
            if (!isDurable)
            {
                _disk.FlushDirectory(SnapshotPaths.Root);
                _disk.FlushDirectory("");
                lock (_lock)
                {
                    _durable.Add(group);
                }
            }
        }
        catch (DiskException exception)
        {
            throw Fail(exception);
        }
    }

    private SnapshotExpectation Expect(GroupId group, EntryId last) => new(_cluster, group, last);

    private void Claim(string[] claims)
    {
        ThrowIfFailed();
        lock (_lock)
        {
            foreach (string claim in claims)
            {
                if (_claims.Contains(claim))
                {
                    throw new SnapshotException(
                        SnapshotError.Busy,
                        claim,
                        "a snapshot is already being written or received."
                    );
                }
            }

            _claims.UnionWith(claims);
        }
    }

    private void Pin(string path)
    {
        lock (_lock)
        {
            _pins[path] = _pins.GetValueOrDefault(path) + 1;
        }
    }

    private void DeleteIn(string directory, Func<string, bool> shouldDelete, ICollection<SnapshotWarning>? warnings)
    {
        foreach (string name in _disk.ListFiles(directory))
        {
            string path = $"{directory}/{name}";
            if (shouldDelete(name))
            {
                TryDelete(path, warnings);
            }
        }
    }

    private bool TryDelete(string path, ICollection<SnapshotWarning>? warnings)
    {
        try
        {
            _disk.Delete(path);
            return true;
        }
        catch (DiskException exception)
        {
            warnings?.Add(new SnapshotWarning(path, $"the file could not be deleted. {exception.Message}", null));
            return false;
        }
    }
}
