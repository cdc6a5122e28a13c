using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// A node's write-ahead log, which stores the entries, votes and terms of all its groups in one sequence of batches.
/// </summary>
/// <remarks>
/// <para>
/// One writer thread calls <see cref="Stage"/>, <see cref="Write"/> and <see cref="Flush"/>, in this order. Writes are
/// staged into a batch, which is written with one call and made durable with one fsync (group commit). Only then is the
/// next batch written. Recovery relies on this rule to distinguish torn writes from corruption
/// (docs/internals/storage-format.md, section 4). The next batch may be staged in the meantime, even by another thread.
/// Reads may come from any thread.
/// </para>
/// <para>
/// A <see cref="StorageFailedException"/> is permanent: the log never retries, and every later write throws the same
/// exception.
/// </para>
/// </remarks>
public sealed partial class WriteAheadLog : IDisposable
{
    private const string Directory = "log";

    private readonly IDisk _disk;
    private readonly LogOptions _options;
    private readonly IDisposable _lock;
    private readonly Lock _gate = new();
    private readonly GroupTable _groups = new();
    private readonly SortedDictionary<ulong, Segment> _segments = [];
    private readonly EntryIndexPool _indexPool = new();
    private readonly DirectAppender _direct = new();
    private readonly LogFileCheck _files;

    // The batch that Write has left for Flush to write with direct I/O.
    private (ReadOnlyMemory<byte> Bytes, long At) _unwritten;

    private StorageFailedException? _failure;
    private GroupLog? _lastGroup;

    // The last staged record and the last started batch.
    private ulong _sequence;
    private uint _check;
    private ulong _batch;
    private ulong _durableBatch;

    private WriteAheadLog(IDisk disk, LogOptions options, IDisposable held)
    {
        (_disk, _options, _lock) = (disk, options, held);
        _blocks =
        [
            new TailBlock(options.BlockBytes),
            new TailBlock(options.BlockBytes),
            new TailBlock(options.BlockBytes),
            new TailBlock(options.BlockBytes),
        ];
        _files = new LogFileCheck(disk);
        _spares = new SparePool(disk, Directory, options.SegmentBytes);
    }

    /// <summary>
    /// The number of times that the log in this directory has been opened, including this time. A number may be skipped
    /// after corruption.
    /// </summary>
    public Incarnation Incarnation { get; private set; }

    /// <summary>The result of recovery when the log was opened.</summary>
    public RecoveryReport Recovery { get; private set; } = RecoveryReport.Empty;

    /// <summary>
    /// Whether everything reported in <see cref="Recovery"/> is durable. False only after a start on a full disk. The
    /// recovered data may then exist only in the page cache, and must not be acknowledged until <see cref="Maintain"/>
    /// has found space to copy it.
    /// </summary>
    public bool IsProven => _pendingTail is null;

    /// <summary>The last batch that is known to be durable.</summary>
    public ulong DurableBatch => _durableBatch;

    /// <summary>
    /// The last batch found when the log was opened. No earlier start on this directory made a later batch durable,
    /// unless the disk lost that batch.
    /// </summary>
    public ulong FoundBatch { get; private set; }

    /// <summary>The error that permanently failed the log, or null.</summary>
    public StorageFailedException? Failure => _failure;

    /// <summary>
    /// Opens a node's log, initializing the directory if it is empty. Locks the directory and increments the
    /// incarnation.
    /// </summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="options">The expected cluster and node, and the sizes.</param>
    /// <exception cref="ArgumentException">A size is out of range. Nothing was changed.</exception>
    /// <exception cref="StorageRefusedException">
    /// The directory belongs to another node or cluster, has a newer format, has a missing or corrupt identity, is in
    /// use, or failed the disk self-test; the log's segments were not changed. Or the requested segment size is too
    /// small for the log's contents; nothing was lost.
    /// </exception>
    /// <exception cref="StorageFailedException">The disk failed. The attempt lost no acknowledged data.</exception>
    public static WriteAheadLog Open(IDisk disk, LogOptions options)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(options);
        options.ThrowIfInvalid();
        IDisposable held = DirectoryIdentity.Lock(disk, options.Holder);
        WriteAheadLog? log = null;
        try
        {
            if (options.TestsDisk && disk is FileDisk file && DiskSelfTest.Run(file).Failure is { } reason)
            {
                throw new StorageRefusedException(reason);
            }

            log = new WriteAheadLog(disk, options, held);
            log.Recover();
            return log;
        }
        catch (DiskException failure)
        {
            log?.CloseFiles();
            held.Dispose();
            throw new StorageFailedException(failure);
        }
        catch
        {
            log?.CloseFiles();
            held.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes all staged writes durable and marks the log as cleanly shut down, so that the next start need not copy its
    /// tail.
    /// </summary>
    /// <exception cref="StorageFailedException">
    /// Any part of the last batch may or may not be durable. The files and the lock are still released.
    /// </exception>
    public void Close()
    {
        try
        {
            if (HasStaged)
            {
                Write();
                Flush();
            }

            if (_active is not null && StageMark(RecordFlags.Clean))
            {
                Write();
                Flush();
            }
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>
    /// Closes the files and releases the lock. Writes that were not flushed may be lost, as in a crash.
    /// </summary>
    public void Dispose()
    {
        CloseFiles();
        _lock.Dispose();
    }

    /// <inheritdoc cref="DirectoryIdentity.ElectionTimeout"/>
    internal TimeSpan ElectionTimeout => _identity!.ElectionTimeout;

    /// <inheritdoc cref="DirectoryIdentity.RecordWait"/>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    internal void RecordWait(TimeSpan waited)
    {
        try
        {
            _identity!.RecordWait(waited);
        }
        catch (DiskException failure)
        {
            throw _failure = new StorageFailedException(failure);
        }
    }

    /// <inheritdoc cref="LogFileCheck.FindLoss"/>
    internal StorageFailedException? FindLoss() => _files.FindLoss(_identity!);

    /// <inheritdoc cref="LogFileCheck.FindDamage"/>
    internal string? FindDamage() => _files.FindDamage();

    private void CloseFiles()
    {
        _disk.Tracking()?.Clear();
        lock (_gate)
        {
            foreach (Segment segment in _segments.Values)
            {
                segment.File.Dispose();
            }

            _direct.Dispose();
            _spares.Close();
            _segments.Clear();
            _active = null;
        }
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure && !Planted.RetriesAfterFailedFlush)
        {
            throw failure;
        }
    }

    private StorageFailedException Fail(DiskException failure)
    {
        _failure = new StorageFailedException(failure);
        return _failure;
    }

    private GroupLog GroupOf(GroupId id)
    {
        if (Find(id) is { } found)
        {
            return found;
        }

        var group = new GroupLog(id, _indexPool) { Born = _sequence };
        _groups.Add(id, group);
        _lastGroup = group;
        return group;
    }

    // Requires _gate, except during recovery. Caches the last group, because validation and staging of a write both
    // look up the same group.
    private GroupLog? Find(GroupId id)
    {
        if (_lastGroup is { } last && last.Id == id)
        {
            return last;
        }

        if (_groups.TryGetValue(id, out GroupLog? group))
        {
            _lastGroup = group;
        }

        return group;
    }
}
