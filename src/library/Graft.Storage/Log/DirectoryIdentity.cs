using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The identity file, which records the data directory's owner, incarnation and newest segment
/// (docs/internals/storage-format.md, section 6).
/// </summary>
internal sealed class DirectoryIdentity
{
    internal const string Path = "identity";
    internal const string LockPath = "lock";

    private const string NewPath = "identity.new";
    private const int SlotSize = 4096;
    private const int Used = 64;
    private const ushort CurrentVersion = 1;

    private readonly IDisk _disk;
    private readonly LogOptions _options;
    private ulong _writes;
    private uint _timeoutMilliseconds;
    private DiskException? _unreadable;

    private DirectoryIdentity(IDisk disk, LogOptions options) => (_disk, _options) = (disk, options);

    /// <summary>
    /// The number of times that the directory has been started. A number may be skipped after corruption.
    /// </summary>
    internal uint Incarnation { get; private set; }

    /// <summary>The newest segment recorded as containing a durable batch.</summary>
    internal ulong NewestSegment { get; private set; }

    /// <summary>The salt that is mixed into every record in this directory.</summary>
    internal ulong Salt { get; private set; }

    /// <summary>
    /// The longest election timeout for which the node may have promised a leader not to vote, in this start or an
    /// earlier one. Rounded up to milliseconds.
    /// </summary>
    internal TimeSpan ElectionTimeout => TimeSpan.FromMilliseconds(_timeoutMilliseconds);

    private static ReadOnlySpan<byte> Magic => "GRAFTID1"u8;

    private uint OwnTimeoutMilliseconds => (uint)Math.Ceiling(_options.ElectionTimeout.TotalMilliseconds);

    /// <summary>Locks a directory that has been locked before. Otherwise creates nothing, and returns null.</summary>
    internal static IDisposable? LockIfUsed(IDisk disk, string holder) =>
        disk.FileExists(LockPath) ? Lock(disk, holder) : null;

    internal static IDisposable Lock(IDisk disk, string holder)
    {
        try
        {
            disk.CreateDirectory("");
            return disk.Lock(LockPath, holder);
        }
        catch (DiskException failure) when (failure.Error == DiskError.Locked)
        {
            throw new StorageRefusedException(
                $"The data directory is in use by another process. {failure.Message.TrimEnd('.')}. "
                    + "Stop that process first, because two processes writing to one log would corrupt it."
            );
        }
        catch (DiskException failure)
        {
            throw new StorageFailedException(failure);
        }
    }

    /// <summary>
    /// Reads and verifies the identity and increments the incarnation, or initializes a new directory.
    /// </summary>
    internal static DirectoryIdentity Start(IDisk disk, LogOptions options, bool hasLog)
    {
        var identity = new DirectoryIdentity(disk, options);
        if (disk.FileExists(Path))
        {
            identity.Read();
            identity.CountStart();
        }
        else if (hasLog)
        {
            throw new StorageRefusedException(
                "The data directory contains a log but no 'identity' file, so the node that owns the log can't be "
                    + "verified. Restore the file, or start the node with an empty data directory to join "
                    + "as a new node."
            );
        }
        else
        {
            identity.Initialize();
        }

        return identity;
    }

    /// <summary>
    /// Records that a segment has a durable batch, so that the next start can detect the loss of the whole segment.
    /// </summary>
    internal void RecordNewestSegment(ulong newestSegment)
    {
        NewestSegment = newestSegment;
        using IDiskFile file = _disk.Open(Path, DiskAccess.ReadWrite);
        WriteSlot(file);
        file.Flush();
    }

    /// <summary>
    /// Raises the incarnation when the log records a later start than both copies of the identity do. The new value
    /// must be persisted now, or a crash before the first batch would let the next start reuse the number.
    /// </summary>
    internal void Raise(uint incarnation)
    {
        Incarnation = incarnation;
        WriteBoth();
    }

    /// <summary>
    /// Lowers <see cref="ElectionTimeout"/> by the time that this start has waited for earlier promises to expire, but
    /// not below this start's timeout.
    /// </summary>
    internal void RecordWait(TimeSpan waited)
    {
        double remaining = Math.Ceiling((ElectionTimeout - waited).TotalMilliseconds);
        _timeoutMilliseconds = (uint)Math.Max(remaining, OwnTimeoutMilliseconds);
        WriteBoth();
    }

    /// <summary>Describes how the file differs from this start's, or returns null. Thread-safe.</summary>
    /// <exception cref="DiskException">The file can't be opened for writing, or can't be read.</exception>
    internal string? FindChange()
    {
        if (!_disk.FileExists(Path))
        {
            return "the 'identity' file was deleted or moved";
        }

        // One copy is enough, as at startup. The writer may be updating the other.
        using IDiskFile file = _disk.Open(Path, DiskAccess.ReadWrite);
        var reader = new DirectoryIdentity(_disk, _options);
        try
        {
            return IsCurrent(0) || IsCurrent(SlotSize) ? null
                : reader._unreadable is { } failure ? throw failure
                : "the 'identity' file was overwritten";
        }
        catch (StorageRefusedException)
        {
            return "the 'identity' file was replaced with another node's";
        }

        bool IsCurrent(int at) => reader.TryReadSlot(file, at, out Slot slot) && slot.Incarnation == Incarnation;
    }

    private void Read()
    {
        using IDiskFile file = _disk.Open(Path, DiskAccess.Read);
        bool hasFirst = TryReadSlot(file, 0, out Slot first);
        bool hasSecond = TryReadSlot(file, SlotSize, out Slot second);
        if (!hasFirst && !hasSecond)
        {
            // Report a read error as such: the data may be intact and readable on the next start. Reporting corruption
            // would make the operator discard a node that lost nothing.
            throw _unreadable
                ?? (Exception)
                    new StorageRefusedException(
                        "Both copies of the node identity in the 'identity' file are corrupt, so the node that owns "
                            + "the log can't be verified. Restore the file, or start the node with an empty data "
                            + "directory to join as a new node."
                    );
        }

        (_writes, Incarnation, NewestSegment, Salt, _timeoutMilliseconds) =
            hasFirst && (!hasSecond || first.Writes > second.Writes) ? first : second;
        if (Incarnation > uint.MaxValue - 3)
        {
            throw new StorageRefusedException(
                $"The data directory's incarnation (start count) is {Incarnation} and can't be increased any "
                    + "further. Start the node with an empty data directory to join as a new node."
            );
        }

        EnsureDurable();
        if (!hasFirst || !hasSecond)
        {
            // The unreadable copy may have held the next incarnation, so skip one number. The next write replaces the
            // corrupt copy.
            Incarnation++;
        }
    }

    // Rewrites and fsyncs the newer copy, which may exist only in the page cache if an fsync failed or the previous
    // process was killed before the fsync. The older copy is durable, and must not be overwritten until the newer one
    // is too.
    private void EnsureDurable()
    {
        using IDiskFile file = _disk.Open(Path, DiskAccess.ReadWrite);
        Put(file);
        file.Flush();
    }

    private bool TryReadSlot(IDiskFile file, int at, out Slot slot)
    {
        slot = default;
        Span<byte> bytes = stackalloc byte[Used];
        try
        {
            if (
                !file.TryReadFully(bytes, at)
                || !bytes[..8].SequenceEqual(Magic)
                || BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) != Crc32C.Of(bytes[..60])
            )
            {
                return false;
            }
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            _unreadable = exception;
            return false;
        }

        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(bytes[8..]);
        if (version > CurrentVersion)
        {
            throw new StorageRefusedException(
                $"The data directory uses format version {version}, but this version of Graft supports only "
                    + $"versions up to {CurrentVersion}. Upgrade Graft on this node."
            );
        }

        var cluster = new ClusterId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]));
        var node = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]));
        if (cluster != _options.Cluster || node != _options.Node)
        {
            throw new StorageRefusedException(
                $"The data directory belongs to node {node} of cluster {cluster}, but this is node {_options.Node} "
                    + $"of cluster {_options.Cluster}. Check the data directory path."
            );
        }

        slot = new Slot(
            Writes: BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]),
            Incarnation: BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]),
            NewestSegment: BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
            Salt: BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            TimeoutMilliseconds: BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..])
        );
        return slot.Writes < RecordHeader.NumberLimit && slot.NewestSegment < RecordHeader.NumberLimit;
    }

    // Overwrite in place, older copy first, so that a start needs no free space and a torn write loses at most the
    // older copy. Update both copies, so that the number survives one lost write.
    private void CountStart()
    {
        Incarnation++;
        _timeoutMilliseconds = Math.Max(_timeoutMilliseconds, OwnTimeoutMilliseconds);
        WriteBoth();
    }

    private void WriteBoth()
    {
        using IDiskFile file = _disk.Open(Path, DiskAccess.ReadWrite);
        for (int copies = 0; copies < 2; copies++)
        {
            WriteSlot(file);
            if (!Planted.IdentityNotFlushed)
            {
                file.Flush();
            }
        }
    }

    private void Initialize()
    {
        (Incarnation, Salt, _timeoutMilliseconds) = (1, _options.Salt, OwnTimeoutMilliseconds);
        _disk.DeleteIfExists(NewPath);
        using (IDiskFile file = _disk.Open(NewPath, DiskAccess.Create))
        {
            file.SetLength(2 * SlotSize);
            WriteSlot(file);
            WriteSlot(file);
            file.Flush();
        }

        _disk.Rename(NewPath, Path);
        _disk.FlushDirectory("");
    }

    private void WriteSlot(IDiskFile file)
    {
        _writes++;
        Put(file);
    }

    private void Put(IDiskFile file)
    {
        Span<byte> bytes = stackalloc byte[Used];
        bytes.Clear();
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[8..], CurrentVersion);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], _options.Cluster.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], _options.Node.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[12..], Incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], Salt);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], NewestSegment);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[48..], _writes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[56..], _timeoutMilliseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[60..], Crc32C.Of(bytes[..60]));
        file.Write(bytes, (long)(_writes % 2) * SlotSize);
    }

    private readonly record struct Slot(
        ulong Writes,
        uint Incarnation,
        ulong NewestSegment,
        ulong Salt,
        uint TimeoutMilliseconds
    );
}
