using Graft.Storage;

namespace Graft.Pages;

/// <summary>Reads the records of a segment in order, up to the first one that is incomplete or damaged.</summary>
internal sealed class SegmentReader(Segment segment)
{
    private readonly long _fileLength = segment.File.Length;
    private byte[] _record = new byte[4096];
    private byte[] _body = [];
    private byte[]? _page;
    private RecordHeader _header = new(segment.Number, default, 0, 0);

    /// <summary>The offset of the current record.</summary>
    internal long Start { get; private set; }

    /// <summary>The offset of the current record's end.</summary>
    internal long End { get; private set; }

    internal RecordKind Kind => _header.Kind;

    internal ulong Checksum => _header.Checksum;

    /// <summary>The offset of the current record's body.</summary>
    internal long BodyOffset => End - _header.BodyBytes;

    internal ReadOnlySpan<byte> Fields => _record.AsSpan(RecordHeader.Bytes, _header.FieldBytes);

    /// <summary>Advances to the next record, and verifies its header and fields.</summary>
    internal bool MoveNext()
    {
        if (!segment.File.TryReadFully(_record.AsSpan(0, RecordHeader.Bytes), End))
        {
            return false;
        }

        var header = RecordHeader.Read(_record);
        if (
            header.FieldBytes < 0
            || header.FieldBytes > Array.MaxLength - RecordHeader.Bytes
            || header.BodyBytes < 0
            || header.RecordBytes > _fileLength - End
        )
        {
            return false;
        }

        int length = RecordHeader.Bytes + header.FieldBytes;
        if (_record.Length < length)
        {
            Array.Resize(ref _record, length);
        }

        if (
            !segment.File.TryReadFully(_record.AsSpan(RecordHeader.Bytes..length), End + RecordHeader.Bytes)
            || RecordHeader.ChecksumOf(_record.AsSpan(0, length), _header.Checksum) != header.Checksum
        )
        {
            return false;
        }

        (_header, Start, End) = (header, End, End + header.RecordBytes);
        return true;
    }

    /// <summary>
    /// Verifies the images of a record that is not known to be durable, and writes the record again. After a failed
    /// fsync, data can be readable although no later fsync would write it (Rebello et al., ATC'20).
    /// </summary>
    /// <returns>False if an image is torn.</returns>
    internal bool TryVerifyAndRewrite(StoreDirectory directory)
    {
        if (_body.Length < _header.BodyBytes)
        {
            _body = new byte[_header.BodyBytes];
        }

        Span<byte> body = _body.AsSpan(0, _header.BodyBytes);
        if (!segment.File.TryReadFully(body, BodyOffset) || (Kind != RecordKind.Head && !AreImagesIntact(body)))
        {
            return false;
        }

        if (!Planted.JournalTailNotRewritten)
        {
            directory.Write(segment.File, _record.AsSpan(0, RecordHeader.Bytes + _header.FieldBytes), Start);
            if (!body.IsEmpty)
            {
                directory.Write(segment.File, body, BodyOffset);
            }
        }

        return true;
    }

    private bool IsIntact(in PageEntry entry, ReadOnlySpan<byte> stored)
    {
        if (entry.Anchor == 0)
        {
            return PageHash.Of(entry.Page, stored[..entry.PageSize]) == entry.Hash;
        }

        Span<byte> page = (_page ??= new byte[PageArguments.PageSizeMax]).AsSpan(0, entry.PageSize);
        return segment.File.TryReadFully(page, entry.Anchor)
            && PagePatch.TryApply(stored, page)
            && PageHash.Of(entry.Page, page) == entry.Hash;
    }

    private bool AreImagesIntact(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(Fields);
        for (int count = fields.Int32(); count > 0 && !Planted.TornPagesAccepted; count--)
        {
            var entry = PageEntry.Read(ref fields);
            if (entry.Offset != PageEntry.Zeros && !IsIntact(entry, body[entry.Offset..]))
            {
                return false;
            }
        }

        return true;
    }
}
