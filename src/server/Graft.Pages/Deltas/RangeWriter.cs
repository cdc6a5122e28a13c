namespace Graft.Pages;

/// <summary>Writes the byte ranges of one piece of a delta, in ascending order of page and offset.</summary>
internal ref struct RangeWriter(Span<byte> body)
{
    internal const int VarintBytesMax = 5;

    /// <summary>
    /// The most that a range needs beyond its contents: the previous page's terminator, a page number, the range's
    /// length and offset, and this page's terminator.
    /// </summary>
    internal const int OverheadMax = 1 + VarintBytesMax + (2 * OffsetBytesMax) + 1;

    private const int OffsetBytesMax = 3;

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

        BeginRange(page, offset, count, isCopy: false);
        bytes[..count].CopyTo(_body[_length..]);
        _length += count;
        return count;
    }

    /// <summary>Writes a range whose bytes the page had at another offset before this piece.</summary>
    /// <returns>False if the piece is full.</returns>
    internal bool TryWriteCopy(uint page, int offset, int length, int source)
    {
        if (_body.Length - _length < OverheadMax + OffsetBytesMax)
        {
            return false;
        }

        BeginRange(page, offset, length, isCopy: true);
        WriteVarint((uint)source);
        return true;
    }

    /// <summary>Completes the piece.</summary>
    /// <returns>The total number of bytes written; zero if there was no range.</returns>
    internal int Finish()
    {
        EndPage();
        return _length;
    }

    private void BeginRange(uint page, int offset, int length, bool isCopy)
    {
        if (page != _page)
        {
            EndPage();
            WriteVarint(page - _page);
            (_page, _rangeEnd) = (page, 0);
        }

        WriteVarint(((uint)length << 1) | (isCopy ? 1u : 0));
        WriteVarint((uint)(offset - _rangeEnd));
        _rangeEnd = offset + length;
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
