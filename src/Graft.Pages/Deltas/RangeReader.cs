namespace Graft.Pages;

/// <summary>Reads the pages and byte ranges of an untrusted piece of a delta, and checks their bounds.</summary>
/// <remarks>All methods throw <see cref="DeltaException"/> for malformed input.</remarks>
internal ref struct RangeReader(ReadOnlySpan<byte> piece, DeltaHeader header)
{
    private ReadOnlySpan<byte> _rest = piece[header.Size..];
    private uint _page;
    private int _rangeEnd;

    /// <summary>Advances to the next page. All ranges of the previous page must have been read.</summary>
    internal bool TryReadPage(out uint page)
    {
        page = 0;
        if (_rest.IsEmpty)
        {
            return false;
        }

        ulong distance = ReadVarint();
        if (distance == 0 || distance > header.PageCount - _page)
        {
            throw new DeltaException(
                $"The delta's page {_page + distance} is repeated, or beyond the file's {header.PageCount} pages."
            );
        }

        page = _page += (uint)distance;
        _rangeEnd = 0;
        return true;
    }

    /// <summary>Reads the next range of the current page.</summary>
    internal bool TryReadRange(out int offset, out ReadOnlySpan<byte> bytes)
    {
        offset = 0;
        bytes = default;
        ulong length = ReadVarint();
        if (length == 0)
        {
            return false;
        }

        ulong start = (ulong)_rangeEnd + ReadVarint();
        if (start + length > (ulong)header.PageSize || length > (ulong)_rest.Length)
        {
            throw new DeltaException(
                $"The delta's range of {length} bytes at offset {start} of page {_page} exceeds the page or the delta."
            );
        }

        offset = (int)start;
        bytes = _rest[..(int)length];
        _rest = _rest[bytes.Length..];
        _rangeEnd = offset + bytes.Length;
        return true;
    }

    private ulong ReadVarint()
    {
        ulong value = 0;
        for (int at = 0; at < RangeWriter.VarintBytesMax && at < _rest.Length; at++)
        {
            value |= (_rest[at] & 0x7FUL) << (7 * at);
            if (_rest[at] < 0x80)
            {
                _rest = _rest[(at + 1)..];
                return value;
            }
        }

        throw new DeltaException($"The delta has a truncated or overlong number near page {_page}.");
    }
}
