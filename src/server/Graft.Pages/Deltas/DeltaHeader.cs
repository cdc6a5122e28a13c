using System.Buffers.Binary;
using System.Numerics;

namespace Graft.Pages;

/// <summary>The start of each piece of a delta. The format is in docs/internals/sqlite-effects.md.</summary>
/// <param name="IsFinal">Whether the piece completes the delta.</param>
/// <param name="PageSize">The file's page size.</param>
/// <param name="PageCount">The file's page count after the whole delta.</param>
/// <param name="Checksum">The file's checksum after the whole delta; zero unless the piece is final.</param>
internal readonly record struct DeltaHeader(bool IsFinal, int PageSize, uint PageCount, ulong Checksum)
{
    internal const int PartBytes = 6;
    internal const int FinalBytes = PartBytes + sizeof(ulong);

    private const byte PartKind = 1;
    private const byte FinalKind = 2;
    private const int PageShiftMin = 9;
    private const int PageShiftMax = 16;

    // SQLite's maximum (https://sqlite.org/limits.html#max_page_count).
    private const uint PageCountMax = uint.MaxValue - 1;

    /// <summary>The encoded length.</summary>
    internal int Size => IsFinal ? FinalBytes : PartBytes;

    /// <summary>Reads the header of an untrusted piece.</summary>
    /// <exception cref="DeltaException">The header is malformed.</exception>
    internal static DeltaHeader Read(ReadOnlySpan<byte> piece)
    {
        bool isFinal = piece is [FinalKind, ..];
        if (piece.Length < (isFinal ? FinalBytes : PartBytes))
        {
            throw new DeltaException($"The delta's header is truncated after {piece.Length} bytes.");
        }

        if (piece[0] is not (PartKind or FinalKind))
        {
            throw new DeltaException($"The delta has the unknown format {piece[0]}. Upgrade this node.");
        }

        uint pageCount = BinaryPrimitives.ReadUInt32LittleEndian(piece[2..]);
        if (piece[1] is < PageShiftMin or > PageShiftMax || pageCount > PageCountMax)
        {
            throw new DeltaException($"The delta describes an invalid file: {pageCount} pages of 2^{piece[1]} bytes.");
        }

        ulong checksum = isFinal ? BinaryPrimitives.ReadUInt64LittleEndian(piece[PartBytes..]) : 0;
        return new DeltaHeader(isFinal, 1 << piece[1], pageCount, checksum);
    }

    /// <summary>Writes <see cref="Size"/> bytes.</summary>
    internal void Write(Span<byte> piece)
    {
        piece[0] = IsFinal ? FinalKind : PartKind;
        piece[1] = (byte)BitOperations.Log2((uint)PageSize);
        BinaryPrimitives.WriteUInt32LittleEndian(piece[2..], PageCount);
        if (IsFinal)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(piece[PartBytes..], Checksum);
        }
    }
}
