using System.Runtime.CompilerServices;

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
            throw InvalidPage(distance);
        }

        page = _page += (uint)distance;
        _rangeEnd = 0;
        return true;
    }

    /// <summary>Reads the next range of the current page.</summary>
    internal bool TryReadRange(out PageRange range)
    {
        range = default;
        ulong tag = ReadVarint();
        if (tag == 0)
        {
            return false;
        }

        (ulong length, bool isCopy) = (tag >> 1, (tag & 1) == 1);
        ulong start = (ulong)_rangeEnd + ReadVarint();
        ulong source = isCopy ? ReadVarint() : 0;
        ulong literalBytes = isCopy ? 0 : length;
        if (
            length == 0
            || Math.Max(start, source) + length > (ulong)header.PageSize
            || literalBytes > (ulong)_rest.Length
        )
        {
            throw InvalidRange(start, length);
        }

        range = new PageRange((int)start, (int)length, _rest[..(int)literalBytes], (int)source);
        _rest = _rest[(int)literalBytes..];
        _rangeEnd = (int)(start + length);
        return true;
    }

    // Most numbers have one byte, and a page split changes dozens of ranges.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong ReadVarint()
    {
        if (_rest is [< 0x80 and var value, ..])
        {
            _rest = _rest[1..];
            return value;
        }

        return ReadLongVarint();
    }

    private ulong ReadLongVarint()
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

        throw InvalidNumber();
    }

    // A method that formats a message initializes the formatter on every call, so the messages have their own methods.
    private readonly DeltaException InvalidPage(ulong distance) =>
        new($"The delta's page {_page + distance} is repeated, or beyond the file's {header.PageCount} pages.");

    private readonly DeltaException InvalidRange(ulong start, ulong length) =>
        new($"The delta's range of {length} bytes at offset {start} of page {_page} is out of bounds.");

    private readonly DeltaException InvalidNumber() =>
        new($"The delta has a truncated or overlong number near page {_page}.");
}
