using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Graft.Consensus;

/// <summary>
/// Computes CRC-32C checksums (Castagnoli; RFC 3720 appendix B.4), with hardware acceleration where available.
/// </summary>
internal static class Crc32C
{
    // Blocks of 240 bytes suit typical entries, and blocks of 3 KiB large ones. Combining the lanes costs as much as
    // processing 40 bytes.
    private static readonly Crc32CLanes Short = new(10);
    private static readonly Crc32CLanes Long = new(128);

    /// <summary>
    /// Returns the checksum of <paramref name="data"/>. For example, the checksum of "123456789" is 0xE3069283.
    /// </summary>
    public static uint Of(ReadOnlySpan<byte> data) => Continue(0, data);

    /// <summary>
    /// Returns the checksum of the bytes covered by <paramref name="checksum"/> followed by <paramref name="data"/>.
    /// </summary>
    public static uint Continue(uint checksum, ReadOnlySpan<byte> data)
    {
        uint crc = ~checksum;
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data);
        ReadOnlySpan<byte> rest = data[(words.Length * sizeof(ulong))..];
        crc = Long.Continue(crc, ref words);
        crc = Short.Continue(crc, ref words);
        foreach (ulong word in words)
        {
            crc = Next(crc, word);
        }

        if (rest.Length >= sizeof(uint))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt32LittleEndian(rest));
            rest = rest[sizeof(uint)..];
        }

        foreach (byte last in rest)
        {
            crc = BitOperations.Crc32C(crc, last);
        }

        return ~crc;
    }

    internal static uint Next(uint crc, ulong word) =>
        BitOperations.Crc32C(crc, BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word));
}
