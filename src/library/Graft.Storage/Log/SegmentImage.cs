namespace Graft.Storage;

/// <summary>
/// An in-memory copy of a whole segment. Unreadable ranges are filled with zeros, which never form a valid record.
/// </summary>
internal sealed class SegmentImage(ulong salt)
{
    private const int SmallestRead = 512;

    // Has extra space at the end, so that a header can be read at any offset.
    private byte[] _bytes = [];
    private ulong? _highestBatch;

    // Tracked explicitly, because the substituted zeros would pass the checksum of an all-zero payload.
    private readonly List<(int From, int To)> _unreadable = [];

    internal int Length { get; private set; }

    internal ulong Number { get; private set; }

    internal string Path { get; private set; } = "";

    internal int Unreadable { get; private set; }

    internal ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    internal void Load(ulong number, string path, IDiskFile file)
    {
        (Number, Path, Unreadable, _highestBatch) = (number, path, 0, null);
        _unreadable.Clear();
        Length = (int)Math.Min(file.Length, 1 << 30);
        if (_bytes.Length < Length + RecordHeader.Size)
        {
            _bytes = GC.AllocateUninitializedArray<byte>(Length + RecordHeader.Size);
        }

        Fill(file, 0, Length);
        _bytes.AsSpan(Length).Clear();
    }

    /// <summary>
    /// Reads a segment's first record header, if it is valid (R1 and R3 in docs/internals/storage-format.md).
    /// </summary>
    internal bool TryReadFirst(ulong number, IDiskFile file, out RecordHeader header)
    {
        header = default;
        Span<byte> bytes = stackalloc byte[RecordHeader.Size];
        try
        {
            if (
                !file.TryReadFully(bytes, SegmentHeader.Size)
                || !RecordHeader.IsValid(bytes, (uint)(number & uint.MaxValue), salt)
            )
            {
                return false;
            }
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            return false;
        }

        header = RecordHeader.Read(bytes);
        return true;
    }

    /// <summary>
    /// Reads the header at an offset, if a valid record starts there (R1 to R3 in docs/internals/storage-format.md).
    /// </summary>
    internal bool TryRead(long at, out RecordHeader header)
    {
        header = default;
        if (
            at + RecordHeader.Size > Length
            || !RecordHeader.IsValid(_bytes.AsSpan((int)at), (uint)(Number & uint.MaxValue), salt)
        )
        {
            return false;
        }

        header = RecordHeader.Read(_bytes.AsSpan((int)at));
        return header.IsInRange && at + header.Extent <= Length;
    }

    internal ReadOnlySpan<byte> Body(long at, in RecordHeader header) =>
        _bytes.AsSpan((int)at + RecordHeader.Size, (int)header.Length);

    /// <summary>Whether any bytes in the range were unreadable.</summary>
    internal bool IsUnreadable(long from, long to) => _unreadable.Exists(range => range.From < to && from < range.To);

    /// <summary>
    /// Whether the body matches its checksum and is well-formed (R5 in docs/internals/storage-format.md).
    /// </summary>
    internal bool IsBodyIntact(long at, in RecordHeader header)
    {
        if ((header.Flags & RecordFlags.HeadersOnly) != 0)
        {
            return header.Length == 0 && header.IsEntry;
        }

        long end = at + RecordHeader.Size + header.Length;
        return !IsUnreadable(at, end)
            && EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, Body(at, header)) == header.BodyChecksum
            && (header.Kind != RecordKind.End || GroupRow.AreValid(Body(at, header)))
            && (header.Kind != RecordKind.Runs || EntryRun.AreValid(Body(at, header)));
    }

    /// <summary>
    /// Returns the offset of the next record with at least this sequence number, or -1 if there is none.
    /// </summary>
    internal long Find(long from, ulong sequence)
    {
        uint segment = (uint)(Number & uint.MaxValue);
        for (long at = (from + 7) & ~7L; at + RecordHeader.Size <= Length; at += 8)
        {
            // Compare the segment number first, which cheaply rules out nearly all offsets.
            if (
                BitConverter.ToUInt32(_bytes, (int)at + 56) == segment
                && TryRead(at, out RecordHeader header)
                && header.Sequence >= sequence
            )
            {
                return at;
            }
        }

        return -1;
    }

    /// <summary>
    /// The highest batch number in any record with a valid header, anywhere in the segment; 0 if there is none. Valid
    /// means rules R1 to R3 in docs/internals/storage-format.md.
    /// </summary>
    internal ulong HighestBatch()
    {
        if (_highestBatch is { } known)
        {
            return known;
        }

        ulong highest = 0;
        for (long at = SegmentHeader.Size; (at = Find(at, 0)) >= 0; at += sizeof(ulong))
        {
            TryRead(at, out RecordHeader header);
            highest = Math.Max(highest, header.Batch);
        }

        _highestBatch = highest;
        return highest;
    }

    // Bisects on read errors, so that a bad sector loses only its own data and not the whole segment.
    private void Fill(IDiskFile file, int from, int count)
    {
        try
        {
            if (!file.TryReadFully(_bytes.AsSpan(from, count), from))
            {
                throw new DiskException(
                    DiskError.Failed,
                    "read",
                    Path,
                    "unexpected end of file; the file was truncated during the read"
                );
            }
        }
        catch (DiskException failure) when (failure.Error == DiskError.Failed && count > SmallestRead)
        {
            int half = ((count / 2) + SmallestRead - 1) / SmallestRead * SmallestRead;
            Fill(file, from, half);
            if (half < count)
            {
                Fill(file, from + half, count - half);
            }
        }
        catch (DiskException failure) when (failure.Error == DiskError.Failed)
        {
            _bytes.AsSpan(from, count).Clear();
            _unreadable.Add((from, from + count));
            Unreadable += count;
        }
    }
}
