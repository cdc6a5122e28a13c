using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>The header that precedes each page in SQLite's write-ahead log.</summary>
/// <param name="Page">The page number, starting at 1.</param>
/// <param name="Commit">For the last frame of a transaction, the resulting database size in pages. Otherwise 0.</param>
/// <param name="Salt">The salt, copied from the WAL header.</param>
/// <param name="Checksum">
/// The cumulative checksum of all frames up to this one. The checksum and <paramref name="Salt"/> are 0 if SQLite has
/// rewritten a page within the transaction, because SQLite then fills in these fields after the last page.
/// </param>
internal readonly record struct FrameHeader(uint Page, uint Commit, ulong Salt, ulong Checksum)
{
    internal const int Size = 24;

    internal bool IsCommitWithoutChecksum => Commit != 0 && Checksum == 0;

    internal static FrameHeader Read(ReadOnlySpan<byte> from) =>
        new(
            BinaryPrimitives.ReadUInt32BigEndian(from),
            BinaryPrimitives.ReadUInt32BigEndian(from[4..]),
            BinaryPrimitives.ReadUInt64BigEndian(from[8..]),
            BinaryPrimitives.ReadUInt64BigEndian(from[16..])
        );
}
