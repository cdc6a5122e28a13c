namespace Graft.Consensus;

/// <summary>Computes the CRCs of three equal-length chunks in an interleaved loop, and combines them.</summary>
/// <remarks>
/// The CRC instruction has a latency of three cycles and a throughput of one per cycle, so a single dependency chain
/// leaves the unit idle two thirds of the time. (V. Gopal et al., "Fast CRC Computation for iSCSI Polynomial Using
/// CRC32 Instruction", Intel, 2011.)
/// </remarks>
internal sealed class Crc32CLanes
{
    private const int Lanes = 3;

    private readonly int _words;

    // Advances a CRC state over one lane of zeros, with one table per state byte. This works because the states form a
    // vector space over GF(2).
    private readonly uint[] _skips = new uint[4 * 256];

    /// <param name="words">The lane length, in 8-byte words.</param>
    internal Crc32CLanes(int words)
    {
        _words = words;
        for (int bit = 0; bit < 32; bit++)
        {
            uint skipped = 1u << bit;
            for (int i = 0; i < words; i++)
            {
                skipped = Crc32C.Next(skipped, 0);
            }

            Span<uint> table = _skips.AsSpan(bit / 8 * 256, 256);
            for (int value = 0; value < 256; value++)
            {
                table[value] ^= (value >> (bit % 8) & 1) != 0 ? skipped : 0;
            }
        }
    }

    /// <summary>
    /// Consumes as many complete three-lane blocks as possible from the start of <paramref name="words"/>.
    /// </summary>
    /// <param name="crc">The current CRC state, without the final complement.</param>
    /// <param name="words">The data. On return, the unconsumed remainder.</param>
    internal uint Continue(uint crc, ref ReadOnlySpan<ulong> words)
    {
        for (; words.Length >= Lanes * _words; words = words[(Lanes * _words)..])
        {
            ReadOnlySpan<ulong> first = words[.._words];
            ReadOnlySpan<ulong> second = words.Slice(_words, _words);
            ReadOnlySpan<ulong> third = words.Slice(2 * _words, _words);
            uint ofSecond = 0;
            uint ofThird = 0;
            for (int i = 0; i < first.Length && i < second.Length && i < third.Length; i++)
            {
                crc = Crc32C.Next(crc, first[i]);
                ofSecond = Crc32C.Next(ofSecond, second[i]);
                ofThird = Crc32C.Next(ofThird, third[i]);
            }

            crc = Skip(Skip(crc) ^ ofSecond) ^ ofThird;
        }

        return crc;
    }

    private uint Skip(uint crc) =>
        _skips[crc & 0xFF]
        ^ _skips[256 + (crc >> 8 & 0xFF)]
        ^ _skips[512 + (crc >> 16 & 0xFF)]
        ^ _skips[768 + (crc >> 24)];
}
