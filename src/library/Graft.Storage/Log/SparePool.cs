using System.Globalization;

namespace Graft.Storage;

/// <summary>
/// A pool of spares, which are preallocated segment files. Each spare has been fully written once, so an fsync needs no
/// block allocation.
/// </summary>
internal sealed class SparePool(IDisk disk, string directory, long segmentBytes)
{
    // Small enough not to hold up waiting writes for long, and large enough to use the disk efficiently.
    private const int Step = 1 << 20;

    // Linux sizes a page cache folio to the write that fills it, and ext4 visits every block of the folio on each later
    // write and fsync (fs/ext4/inode.c: ext4_block_write_begin, mpage_process_page_bufs).
    private const int WriteBytesMax = 64 << 10;

    // Retired segments are always kept up to the regular number of spares. Further ones are kept within these limits,
    // and only on a disk that has plenty of free space.
    private const int RegularMax = 3;
    private const int ExtraMax = 8;
    private const long ExtraBytesMax = 128L << 20;
    internal const long FreeBytesMin = 2L << 30;

    private const string Prefix = TrackedFiles.SparePrefix;

    // Never modified, so all logs in the process share them.
    private static readonly ReadOnlyMemory<byte> Zeros = AllocateZeros();
    private static readonly ReadOnlyMemory<byte>[] ZeroStep = [.. Enumerable.Repeat(Zeros, Step / WriteBytesMax)];

    private readonly Queue<string> _ready = new();
    private (string Path, IDiskFile File, long Zeroed)? _growing;
    private bool _isDirect;
    private ulong _nextName = 1;

    // Initially true, because a rename by an earlier process may not be durable yet.
    private bool _isRenamed = true;

    internal int Count => _ready.Count;

    /// <summary>Whether the last attempt to create a spare failed for lack of space.</summary>
    internal bool IsFull { get; private set; }

    /// <summary>
    /// Adopts a spare left by an earlier process. An incomplete or unreadable spare is deleted instead.
    /// </summary>
    /// <returns>
    /// The spare's former segment number, which old records in the file may contain, or 0 if it was never a segment.
    /// </returns>
    internal ulong Adopt(string name)
    {
        string path = $"{directory}/{name}";
        if (
            ulong.TryParse(
                name.AsSpan(Prefix.Length),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out ulong number
            )
            && number >= _nextName
            && number < RecordHeader.NumberLimit
        )
        {
            _nextName = number + 1;
        }

        using IDiskFile file = disk.Open(path, DiskAccess.Read);
        if (file.Length == segmentBytes && TryReadNumber(file, out ulong formerNumber))
        {
            _ready.Enqueue(path);
            return formerNumber;
        }

        disk.Delete(path);
        return 0;
    }

    // Returns false if the header is unreadable. Such a file must not become a segment, where an unreadable header
    // would count as corruption.
    private static bool TryReadNumber(IDiskFile file, out ulong number)
    {
        number = 0;
        Span<byte> block = stackalloc byte[64];
        try
        {
            if (
                file.TryReadFully(block, 0)
                && SegmentHeader.TryRead(block, out SegmentHeader header)
                && header.Number < RecordHeader.NumberLimit
            )
            {
                number = header.Number;
            }

            return true;
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            return false;
        }
    }

    /// <summary>Closes the incomplete spare, if any. The next process deletes it.</summary>
    internal void Close() => _growing?.File.Dispose();

    internal static bool IsSpare(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Zeroes one chunk of the next spare, if fewer than the wanted number are ready.</summary>
    /// <returns>Whether a chunk was written; false if there are enough spares or the disk is full.</returns>
    internal bool Prepare(int wanted)
    {
        if (_ready.Count >= wanted)
        {
            return false;
        }

        try
        {
            Grow();
            IsFull = false;
            return true;
        }
        catch (DiskException exception) when (exception.Error == DiskError.NoSpace)
        {
            if (Planted.NoSpaceSwallowed && _growing is { } growing)
            {
                // Treat the file as fully written.
                _growing = null;
                growing.File.Dispose();
                _ready.Enqueue(growing.Path);
                return true;
            }

            Abandon();
            IsFull = true;
            return false;
        }
    }

    /// <summary>Creates one spare synchronously.</summary>
    /// <returns>False if the disk is full, in which case the partial file is deleted.</returns>
    internal bool TryMake()
    {
        int before = _ready.Count;
        while (_ready.Count == before)
        {
            if (!Prepare(before + 1))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Turns a spare into a segment by durably writing its header and then durably renaming it.</summary>
    internal IDiskFile Take(SegmentHeader header, string path)
    {
        if (_isRenamed)
        {
            // Make the earlier rename durable first. If both the old and the new name survived a crash, two segments
            // would share one file.
            disk.FlushDirectory(directory);
            _isRenamed = false;
        }

        string spare = _ready.Dequeue();
        IDiskFile file = disk.Open(spare, DiskAccess.ReadWrite);
        try
        {
            Span<byte> block = stackalloc byte[SegmentHeader.Size];
            header.Write(block);
            file.Write(block, 0);
            file.Flush();

            disk.Rename(spare, path);
            if (!Planted.SegmentNameNotFlushed)
            {
                disk.FlushDirectory(directory);
            }

            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Turns a retired segment into a spare. Deletes the file instead if there are enough spares, or if the file has
    /// the wrong size or bad sectors.
    /// </summary>
    internal void Recycle(string path, bool hasBadSectors)
    {
        if (!HasRoomForAnother() || hasBadSectors || SizeOf(path) != segmentBytes)
        {
            disk.Delete(path);
            return;
        }

        string spare = NextName();
        disk.Rename(path, spare);
        _isRenamed = true;
        _ready.Enqueue(spare);
    }

    // A compaction retires several segments at once, at a time when the regular spares have already been replaced.
    // Deleting those segments would mean that a busy log zeroes every segment that it writes.
    private bool HasRoomForAnother() =>
        _ready.Count < RegularMax
        || (
            (_ready.Count - RegularMax + 1) * segmentBytes <= ExtraBytesMax
            && _ready.Count < RegularMax + ExtraMax
            && disk is FileDisk real
            && real.MeasureFreeBytes() >= FreeBytesMin
        );

    // Segments created with other settings may have another size. A smaller one, reused as a spare, would have to grow
    // during a batch.
    private long SizeOf(string path)
    {
        using IDiskFile file = disk.Open(path, DiskAccess.Read);
        return file.Length;
    }

    // The alignment suits direct I/O on every device, because Linux supports no larger logical blocks
    // (include/linux/blkdev.h: BLK_MAX_BLOCK_SIZE).
    private static Memory<byte> AllocateZeros()
    {
        Memory<byte> zeros = DirectAppender.Allocate(WriteBytesMax, alignment: WriteBytesMax);
        zeros.Span.Clear();
        return zeros;
    }

    private void Grow()
    {
        if (_growing is null)
        {
            string path = NextName();
            _growing = (path, Create(path), 0);
        }

        (string name, IDiskFile file, long zeroed) = _growing.Value;
        int count = (int)Math.Min(Step, segmentBytes - zeroed);
        if (_isDirect)
        {
            file.Write(ZeroStep.AsSpan(0, count / WriteBytesMax), zeroed);
        }
        else
        {
            for (int at = 0; at < count; at += WriteBytesMax)
            {
                file.Write(Zeros.Span[..Math.Min(WriteBytesMax, count - at)], zeroed + at);
            }
        }

        if (zeroed + count < segmentBytes)
        {
            // An fsync of a growing file also commits the file system's journal, and waiting writes would wait for it.
            file.BeginFlush(zeroed, count);
            _growing = (name, file, zeroed + count);
            return;
        }

        file.Flush();
        file.Dispose();
        _growing = null;
        _ready.Enqueue(name);
    }

    // Where the log writes with direct I/O, zeros in the page cache would be copied there only to be discarded.
    private IDiskFile Create(string path)
    {
        IDiskFile created = disk.Open(path, DiskAccess.Create);
        IDiskFile? direct = segmentBytes % WriteBytesMax == 0 ? (disk as FileDisk)?.TryOpenDirect(path) : null;
        _isDirect = direct is not null;
        if (_isDirect)
        {
            created.Dispose();
        }

        return direct ?? created;
    }

    private void Abandon()
    {
        if (_growing is { } growing)
        {
            _growing = null;
            growing.File.Dispose();
            disk.Delete(growing.Path);
        }
    }

    private string NextName() => $"{directory}/{Prefix}{_nextName++:x16}";
}
