using System.Runtime.InteropServices;

namespace Graft.Pages;

/// <summary>
/// Encodes changes as a delta: the changed byte ranges, the new page count and the new checksum. A delta is one final
/// piece, which parts may precede. Reusable, and not thread-safe.
/// </summary>
/// <remarks>
/// A delta that produces the wrong checksum would halt every node. The encoder therefore passes each piece to the
/// decoder, and throws <see cref="DeltaException"/> instead of completing such a delta.
/// </remarks>
internal sealed class DeltaEncoder(int pageSize)
{
    /// <summary>The minimum size of a buffer for a piece.</summary>
    internal const int PieceBytesMin = 64;

    private readonly byte[] _before = new byte[pageSize];
    private readonly byte[] _after = new byte[pageSize];
    private readonly byte[] _final = new byte[DeltaHeader.FinalBytes];
    private readonly DeltaVerifier _verifier = new(pageSize);

    // Null unless parts are being read.
    private IPageChanges? _parts;
    private long _changedCount;

    // The next byte to compare. The page is zero after the last changed page.
    private uint _page;
    private int _offset;
    private MoveFinder _moves;

    /// <summary>Whether the delta of the last successful <see cref="TryEncode"/> changes nothing.</summary>
    internal bool IsEmpty { get; private set; }

    /// <summary>Encodes a whole delta as one final piece.</summary>
    /// <returns>False if the delta doesn't fit. Call <see cref="BeginParts"/> in that case.</returns>
    /// <exception cref="DeltaException">The delta failed verification.</exception>
    internal bool TryEncode(IPageChanges changes, Span<byte> piece, out int length)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(piece.Length, PieceBytesMin, nameof(piece));
        Begin(changes);
        int rangeBytes = WriteRanges(changes, piece[DeltaHeader.FinalBytes..]);
        if (_page != 0)
        {
            length = 0;
            return false;
        }

        FinalHeader(changes).Write(piece);
        length = DeltaHeader.FinalBytes + rangeBytes;
        DeltaDecoder.Apply(piece[..length], _verifier);
        IsEmpty = rangeBytes == 0 && changes.PageCount == changes.Before.PageCount;
        return true;
    }

    /// <summary>
    /// Begins a delta whose ranges are all in parts, and writes the final piece in advance. The changes must stay the
    /// same, and the final piece must not be used, until <see cref="ReadPart"/> has returned zero.
    /// </summary>
    /// <returns>The length of the final piece.</returns>
    internal int BeginParts(IPageChanges changes, Span<byte> final)
    {
        Begin(changes);
        FinalHeader(changes).Write(_final);
        _final.CopyTo(final);
        (_parts, _changedCount, IsEmpty) = (changes, changes.ChangedCount, false);
        return _final.Length;
    }

    /// <summary>Returns an upper bound on the total length of the parts, after <see cref="BeginParts"/>.</summary>
    /// <param name="partBytes">The size of the buffers that will be passed to <see cref="ReadPart"/>.</param>
    internal long BytesMax(int partBytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partBytes, PieceBytesMin);

        // Each range after a page's first follows at least eight unchanged bytes, which pay for its length and offset.
        // A copy pays for its own header and for that of the next range.
        const int PartOverhead = DeltaHeader.PartBytes + (3 * RangeWriter.OverheadMax);
        long ranges = _changedCount * (pageSize + RangeWriter.OverheadMax);
        return ranges + (((ranges / (partBytes - PartOverhead)) + 1) * PartOverhead);
    }

    /// <summary>Writes the next part.</summary>
    /// <returns>The part's length; zero once all parts have been read and the whole delta is verified.</returns>
    /// <exception cref="DeltaException">The delta failed verification.</exception>
    internal int ReadPart(Span<byte> part)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(part.Length, PieceBytesMin, nameof(part));
        IPageChanges changes = _parts ?? throw new InvalidOperationException("No delta is being encoded in parts.");

        // After an exception, the position may be past ranges that the caller never received.
        _parts = null;
        int rangeBytes = WriteRanges(changes, part[DeltaHeader.PartBytes..]);
        if (rangeBytes == 0)
        {
            DeltaDecoder.Apply(_final, _verifier);
            return 0;
        }

        new DeltaHeader(IsFinal: false, pageSize, changes.PageCount, Checksum: 0).Write(part);
        int length = DeltaHeader.PartBytes + rangeBytes;
        DeltaDecoder.Apply(part[..length], _verifier);
        _parts = changes;
        return length;
    }

    private static DeltaHeader FinalHeader(IPageChanges changes) =>
        new(IsFinal: true, changes.PageSize, changes.PageCount, changes.Checksum);

    // Returns the length of the change at the start of the spans. A shorter gap than eight equal bytes is included,
    // because a new range would save little or nothing.
    private static int ChangedLength(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        ReadOnlySpan<ulong> wordsBefore = MemoryMarshal.Cast<byte, ulong>(before);
        ReadOnlySpan<ulong> wordsAfter = MemoryMarshal.Cast<byte, ulong>(after);
        int words = 0;
        while (words < wordsBefore.Length && wordsBefore[words] != wordsAfter[words])
        {
            words++;
        }

        int length = words == wordsBefore.Length ? before.Length : words * sizeof(ulong);
        while (before[length - 1] == after[length - 1])
        {
            length--;
        }

        return length;
    }

    private void Begin(IPageChanges changes)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(changes.PageSize, pageSize, nameof(changes));
        (_parts, _page) = (null, 0);
        _verifier.Reset(changes.Before);
        LoadNextPage(changes);
    }

    // Writes ranges until the body is full or the changes end.
    private int WriteRanges(IPageChanges changes, Span<byte> body)
    {
        var writer = new RangeWriter(body);
        while (_page != 0)
        {
            // CommonPrefixLength is vectorized, and most of a changed page is usually unchanged.
            _offset += _before.AsSpan(_offset).CommonPrefixLength(_after.AsSpan(_offset));
            if (_offset == pageSize)
            {
                LoadNextPage(changes);
                continue;
            }

            if (!TryWriteChange(ref writer, _offset + ChangedLength(_before.AsSpan(_offset), _after.AsSpan(_offset))))
            {
                // The next piece finds the page partly changed, so its copies would read the wrong bytes.
                _moves.EndPage();
                break;
            }
        }

        return writer.Finish();
    }

    // Writes the changed bytes from the current offset up to the end. Returns false if the piece is full.
    private bool TryWriteChange(ref RangeWriter writer, int end)
    {
        while (_offset < end)
        {
            ReadOnlySpan<byte> changed = _after.AsSpan(_offset..end);
            (int newBytes, int source, int moved) = _moves.Find(_before, changed);
            int written = newBytes == 0 ? 0 : writer.Write(_page, _offset, changed[..newBytes]);
            _offset += written;
            if (written < newBytes || (moved > 0 && !writer.TryWriteCopy(_page, _offset, moved, source)))
            {
                return false;
            }

            _offset += moved;
        }

        return true;
    }

    private void LoadNextPage(IPageChanges changes)
    {
        (_page, _offset) = (changes.NextChanged(_page), 0);
        if (_page == 0)
        {
            return;
        }

        changes.Read(_page, _after);
        bool hadContents = _page <= changes.Before.PageCount;
        _moves.BeginPage(hadContents);
        if (hadContents)
        {
            changes.Before.Read(_page, _before);
        }
        else
        {
            Array.Clear(_before);
        }
    }
}
