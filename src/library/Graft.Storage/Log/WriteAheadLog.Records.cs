using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary><content>Encodes the records of a batch into the current <see cref="TailBlock"/>.</content></summary>
public sealed partial class WriteAheadLog
{
    private void StageEnd(RecordFlags flags)
    {
        if (_isEnded)
        {
            return;
        }

        Span<byte> body = _block!.At(_block.Used + RecordHeader.Size);
        int length = 0;
        if (_hasAllRows)
        {
            foreach (GroupLog group in _groups.Values)
            {
                group.Row.Write(body[length..]);
                length += GroupRow.Size;
            }
        }
        else
        {
            foreach (GroupLog group in _touched)
            {
                group.Row.Write(body[length..]);
                length += GroupRow.Size;
            }

            foreach (GroupLog group in Planted.RowNotRepeated ? [] : _touchedBefore)
            {
                if (group.IsRowDue)
                {
                    group.Row.Write(body[length..]);
                    length += GroupRow.Size;
                }
            }
        }

        var header = new RecordHeader
        {
            Kind = RecordKind.End,
            Flags = flags,
            Index = (ulong)_records + 1,
            Term = Incarnation.Value,
            Length = (uint)length,
        };
        header.BodyChecksum = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body[..length]);
        FinishRecord(ref header, length);
        _isEnded = true;
    }

    private long StageEntry(GroupId group, in StoredEntry entry, RecordFlags flags)
    {
        var header = new RecordHeader
        {
            Kind = (RecordKind)entry.Kind,
            Flags = flags | (entry.IsHeaderOnly ? RecordFlags.HeadersOnly : RecordFlags.None),
            Group = group.Value,
            Index = entry.Id.Index.Value,
            Term = entry.Id.Term.Value,
        };
        return StageRecord(header, entry.Payload.Span, entry.Checksum);
    }

    private void StageStart(GroupId group, in LogStart start, RecordFlags flags)
    {
        Span<byte> body = _block!.At(_block.Used + RecordHeader.Size);
        int length = 8 + start.Membership.Length;
        BinaryPrimitives.WriteUInt64LittleEndian(body, start.MembershipIndex.Value);
        start.Membership.Span.CopyTo(body[8..]);
        var header = new RecordHeader
        {
            Kind = RecordKind.Start,
            Flags = flags,
            Group = group.Value,
            Index = start.At.Index.Value,
            Term = start.At.Term.Value,
            Length = (uint)length,
        };
        header.BodyChecksum = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body[..length]);
        FinishRecord(ref header, length);
    }

    private void StageHistory(GroupLog group)
    {
        Span<byte> body = _block!.At(_block.Used + RecordHeader.Size)[..group.History.Size];
        group.History.Write(body);
        var header = new RecordHeader
        {
            Kind = RecordKind.Retire,
            Flags = RecordFlags.History,
            Group = group.Id.Value,
            Length = (uint)body.Length,
        };
        header.BodyChecksum = EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body);
        FinishRecord(ref header, body.Length);
    }

    // Returns the record's offset in the segment.
    private long StageRecord(RecordHeader header, ReadOnlySpan<byte> body, uint? checksum)
    {
        body.CopyTo(_block!.At(_block.Used + RecordHeader.Size));
        header.Length = (uint)body.Length;
        header.BodyChecksum = checksum ?? EntryChecksum.Of(header.Index, header.Term, (byte)header.Kind, body);
        return FinishRecord(ref header, body.Length);
    }

    private long FinishRecord(ref RecordHeader header, int length)
    {
        TailBlock block = _block!;
        long at = block.Base + block.Used;
        int extent = (int)RecordHeader.ExtentOf(length);
        header.Previous = _check;
        header.Sequence = ++_sequence;
        header.Batch = _batch;
        header.Segment = (uint)(_active!.Number & uint.MaxValue);
        header.Write(block.At(block.Used), _salt);
        block.At(block.Used + RecordHeader.Size + length)[..(extent - RecordHeader.Size - length)].Clear();
        block.Used += extent;
        _check = header.Check;
        _records++;
        return at;
    }
}
