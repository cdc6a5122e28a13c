namespace Graft.Pages;

/// <summary>Writes the byte ranges of one piece of a delta, in ascending order of page and offset.</summary>
internal ref struct RangeWriter(Span<byte> body)
{
    internal const int VarintBytesMax = 5;

    /// <summary>
    /// The most that a range needs beyond its contents: the previous page's terminator, a page number, the range's
    /// length and offset, and this page's terminator.
    /// </summary>
    internal const int OverheadMax = 1 + VarintBytesMax + 3 + 3 + 1;

    private readonly Span<byte> _body = body;
    private int _length;
    private uint _page;
    private int _rangeEnd;

    /// <summary>Writes as much of a range as fits.</summary>
    /// <returns>The number of the range's bytes that were written; zero if the piece is full.</returns>
    internal int Write(uint page, int offset, scoped ReadOnlySpan<byte> bytes)
    {
        int count = Math.Min(bytes.Length, _body.Length - _length - OverheadMax);
        if (count <= 0)
        {
            return 0;
        }

        if (page != _page)
        {
            EndPage();
            WriteVarint(page - _page);
            (_page, _rangeEnd) = (page, 0);
        }

        WriteVarint((uint)count);
        WriteVarint((uint)(offset - _rangeEnd));
        bytes[..count].CopyTo(_body[_length..]);
        _length += count;
        _rangeEnd = offset + count;
        return count;
    }

    /// <summary>Completes the piece.</summary>
    /// <returns>The total number of bytes written; zero if there was no range.</returns>
    internal int Finish()
    {
        EndPage();
        return _length;
    }

    private void EndPage()
    {
        if (_page != 0)
        {
            WriteVarint(0);
        }
    }

    private void WriteVarint(uint value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            _body[_length++] = (byte)((value & 0x7F) | 0x80);
        }

        _body[_length++] = (byte)value;
    }
}
