using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Iterates over the records of segments, and diagnoses each one.</summary>
internal sealed class LogWalk(IDisk disk, string directory, ulong salt)
{
    private readonly SegmentImage _image = new(salt);
    private (ulong Segment, ulong Sequence, uint Check)? _before;

    /// <summary>
    /// Enumerates a segment's records and the unreadable ranges between them. Trailing zeros are skipped.
    /// </summary>
    internal IEnumerable<LogRecord> Records(ulong number)
    {
        string name = Segment.NameOf(number);
        using (IDiskFile file = disk.Open($"{directory}/{name}", DiskAccess.Read))
        {
            _image.Load(number, $"{directory}/{name}", file);
        }

        long first = _image.Find(SegmentHeader.Size, 0);
        if (
            _before is { } before
            && (
                before.Segment + 1 != number
                || (first >= 0 && _image.TryRead(first, out RecordHeader begin) && begin.Sequence <= before.Sequence)
            )
        )
        {
            // Restart the chain check: either the segments in between were retired, or the preceding records belong to
            // a batch that a later start dropped.
            _before = null;
        }

        long at = SegmentHeader.Size;
        while (true)
        {
            if (!_image.TryRead(at, out RecordHeader header) || ChainFault(header).Length > 0)
            {
                long next = _image.Find(at, 0);
                if (next < 0)
                {
                    if (TornRemainder(name, at) is { } rest)
                    {
                        yield return rest;
                    }

                    yield break;
                }

                _image.TryRead(next, out header);
                if (next > at && ChainFault(header).Length > 0)
                {
                    yield return UnreadableRange(name, at, next - at);
                    _before = null;
                }

                at = next;
            }

            yield return Read(name, at, header);
            _before = (number, header.Sequence, header.Check);
            at += header.Extent;
        }
    }

    private LogRecord Read(string name, long at, in RecordHeader header)
    {
        string fault = ChainFault(header);
        if (!_image.IsBodyIntact(at, header))
        {
            uint computed = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, _image.Body(at, header));
            fault = $"R5: body checksum mismatch (computed {computed:x8}, stored {header.BodyChecksum:x8})";
        }

        return new LogRecord(
            name,
            at,
            header.Sequence,
            header.Batch,
            header.IsHistory ? "history" : header.Kind.ToString().ToLowerInvariant(),
            header.IsEntry
            || header.IsHistory
            || header.Kind is RecordKind.Truncate or RecordKind.Start or RecordKind.Remove
                ? new GroupId(header.Group)
                : null,
            EntryId.Of(header.Term, header.Index),
            header.Length,
            header.Flags is RecordFlags.None or RecordFlags.History ? "-" : header.Flags.ToString().ToLowerInvariant(),
            fault,
            _image.Body(at, header).ToArray()
        );
    }

    private string ChainFault(in RecordHeader header)
    {
        if (_before is not { } before || (header.Sequence == before.Sequence + 1 && header.Previous == before.Check))
        {
            return "";
        }

        return $"R4: expected record {before.Sequence + 1} with previous checksum {before.Check:x8}, found record "
            + $"{header.Sequence} with previous checksum {header.Previous:x8}";
    }

    // After the last record come zeros or the contents of a retired segment. Report those bytes only if they start with
    // a partial record of this segment.
    private LogRecord? TornRemainder(string name, long at)
    {
        if (at + RecordHeader.Size > _image.Length)
        {
            return null;
        }

        ReadOnlySpan<byte> bytes = _image.Bytes.Slice((int)at, RecordHeader.Size);
        bool isOurs = BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]) == (uint)(_image.Number & uint.MaxValue);
        return isOurs ? UnreadableRange(name, at, _image.Length - at) : null;
    }

    private LogRecord UnreadableRange(string name, long at, long length) =>
        new(name, at, 0, 0, "unreadable", null, EntryId.Zero, length, "-", FaultAt(at), default);

    private string FaultAt(long at)
    {
        ReadOnlySpan<byte> bytes = _image.Bytes[(int)at..];
        if (bytes.Length < RecordHeader.Size)
        {
            return "R1: the segment ends in the middle of a record header";
        }

        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        uint computed = RecordHeader.CheckOf(bytes, salt);
        uint segment = BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]);
        RecordHeader header = RecordHeader.Read(bytes);
        return !bytes[..RecordHeader.Size].ContainsAnyExcept((byte)0) ? "R1: expected a record, found zeros"
            : stored != computed ? $"R1: header checksum mismatch (computed {computed:x8}, stored {stored:x8})"
            : BinaryPrimitives.ReadUInt16LittleEndian(bytes[62..]) != RecordHeader.TagOf(salt)
                ? "R1: the record's tag doesn't match this directory's salt"
            : segment != (uint)(_image.Number & uint.MaxValue)
                ? $"R3: the record belongs to segment {segment:x8}, but was found in segment {_image.Number:x16}"
            : $"R2: the record has an invalid kind, length or number: {header}";
    }
}
