using System.Buffers;

namespace Graft.Pages;

/// <summary>Applies the pieces that a <see cref="DeltaEncoder"/> has produced. The input is untrusted.</summary>
internal static class DeltaDecoder
{
    /// <summary>
    /// The most pages that a piece may add: 64 GiB of 4 KiB pages. Each added page costs time and memory before the
    /// checksum can be verified, and a six-byte piece could otherwise add four billion.
    /// </summary>
    internal const uint AddedPagesMax = 1 << 24;

    /// <inheritdoc cref="DeltaHeader.Read"/>
    internal static DeltaHeader ReadHeader(ReadOnlySpan<byte> piece) => DeltaHeader.Read(piece);

    /// <summary>Applies one piece. Pass the parts in order, and then the final piece.</summary>
    /// <exception cref="DeltaException">
    /// The piece is malformed, and the file is unchanged. Or the file has the wrong checksum after the final piece, and
    /// the caller must discard the changes.
    /// </exception>
    internal static DeltaHeader Apply(ReadOnlySpan<byte> piece, IPageFile file)
    {
        DeltaHeader header = DeltaHeader.Read(piece);
        if (header.PageSize != file.PageSize)
        {
            throw new DeltaException($"The delta has pages of {header.PageSize} bytes, the file of {file.PageSize}.");
        }

        if ((long)header.PageCount - file.PageCount > AddedPagesMax)
        {
            throw new DeltaException(
                $"The delta extends the file from {file.PageCount} to {header.PageCount} pages, but one transaction "
                    + $"may add at most {AddedPagesMax}."
            );
        }

        bool hasCopies = Validate(new RangeReader(piece, header));
        if (file.PageCount != header.PageCount)
        {
            file.SetPageCount(header.PageCount);
        }

        WriteRanges(new RangeReader(piece, header), file, hasCopies);
        if (header.IsFinal && file.Checksum is var checksum && checksum != header.Checksum)
        {
            throw new DeltaException(
                $"The file's checksum after the delta is {checksum:x16}, but should be {header.Checksum:x16}. "
                    + "The delta is corrupt, incomplete, or was computed for different contents."
            );
        }

        return header;
    }

    // Reading a range checks its bounds. Returns whether any range is a copy.
    private static bool Validate(RangeReader reader)
    {
        bool hasCopies = false;
        while (reader.TryReadPage(out _))
        {
            while (reader.TryReadRange(out PageRange range))
            {
                hasCopies |= range.IsCopy;
            }
        }

        return hasCopies;
    }

    private static void WriteRanges(RangeReader reader, IPageFile file, bool hasCopies)
    {
        byte[] previous = ArrayPool<byte>.Shared.Rent(hasCopies ? file.PageSize : 0);
        while (reader.TryReadPage(out uint page))
        {
            Span<byte> contents = file.Modify(page);
            if (hasCopies)
            {
                contents.CopyTo(previous);
            }

            while (reader.TryReadRange(out PageRange range))
            {
                range.WriteTo(contents, previous);
            }
        }

        ArrayPool<byte>.Shared.Return(previous);
    }
}
