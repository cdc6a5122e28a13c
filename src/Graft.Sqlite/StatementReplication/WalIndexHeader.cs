using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The WAL index header (<c>WalIndexHdr</c> in SQLite's wal.c), which defines the snapshot that a reader sees.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct WalIndexHeader
{
    private const int SummedWords = 10;

    internal uint Version;
    internal uint Unused;
    internal uint Change;
    internal byte IsInitialized;
    internal byte HasBigEndianSums;
    internal ushort PageSize;

    /// <summary>The number of valid frames in the WAL (<c>mxFrame</c>).</summary>
    internal uint Frames;

    /// <summary>The size of the database in pages.</summary>
    internal uint Pages;

    internal fixed uint FrameSum[2];
    internal fixed uint Salt[2];
    internal fixed uint Sum[2];

    /// <summary>Whether the headers are byte-for-byte equal.</summary>
    internal readonly bool IsSame(in WalIndexHeader other)
    {
        ReadOnlySpan<byte> mine = MemoryMarshal.AsBytes(new ReadOnlySpan<WalIndexHeader>(in this));
        return mine.SequenceEqual(MemoryMarshal.AsBytes(new ReadOnlySpan<WalIndexHeader>(in other)));
    }

    /// <summary>Recomputes the checksum of the preceding fields (<c>walChecksumBytes</c>).</summary>
    internal void Seal()
    {
        (uint first, uint second) = (0, 0);
        fixed (uint* words = &Version)
        {
            for (int i = 0; i < SummedWords; i += 2)
            {
                first = unchecked(first + words[i] + second);
                second = unchecked(second + words[i + 1] + first);
            }
        }

        (Sum[0], Sum[1]) = (first, second);
    }
}
