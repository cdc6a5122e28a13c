using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>The checksum of SQLite's write-ahead log (https://sqlite.org/fileformat.html, section 4.2).</summary>
internal static class WalChecksum
{
    /// <summary>Continues a checksum, which consists of two 32-bit sums with the first in the upper half.</summary>
    internal static ulong Add(ulong start, ReadOnlySpan<byte> bytes, bool isBigEndian)
    {
        unchecked
        {
            (uint first, uint second) = ((uint)(start >> 32), (uint)start);
            bool isSwapped = isBigEndian == BitConverter.IsLittleEndian;
            ReadOnlySpan<uint> words = MemoryMarshal.Cast<byte, uint>(bytes);
            for (int at = 0; at < words.Length; at += 2)
            {
                first += (isSwapped ? BinaryPrimitives.ReverseEndianness(words[at]) : words[at]) + second;
                second += (isSwapped ? BinaryPrimitives.ReverseEndianness(words[at + 1]) : words[at + 1]) + first;
            }

            return ((ulong)first << 32) | second;
        }
    }
}
