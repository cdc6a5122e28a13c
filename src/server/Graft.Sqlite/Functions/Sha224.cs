using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>SHA-224 (FIPS 180-4, sections 5.3.2 and 6.3), which .NET lacks.</summary>
internal static class Sha224
{
    private const int BlockBytes = 64;

    // csharpier-ignore
    private static ReadOnlySpan<uint> InitialState =>
        [
            0xC1059ED8, 0x367CD507, 0x3070DD17, 0xF70E5939, 0xFFC00B31, 0x68581511, 0x64F98FA7, 0xBEFA4FA4,
        ];

    // csharpier-ignore
    private static ReadOnlySpan<uint> RoundConstants =>
        [
            0x428A2F98, 0x71374491, 0xB5C0FBCF, 0xE9B5DBA5, 0x3956C25B, 0x59F111F1, 0x923F82A4, 0xAB1C5ED5,
            0xD807AA98, 0x12835B01, 0x243185BE, 0x550C7DC3, 0x72BE5D74, 0x80DEB1FE, 0x9BDC06A7, 0xC19BF174,
            0xE49B69C1, 0xEFBE4786, 0x0FC19DC6, 0x240CA1CC, 0x2DE92C6F, 0x4A7484AA, 0x5CB0A9DC, 0x76F988DA,
            0x983E5152, 0xA831C66D, 0xB00327C8, 0xBF597FC7, 0xC6E00BF3, 0xD5A79147, 0x06CA6351, 0x14292967,
            0x27B70A85, 0x2E1B2138, 0x4D2C6DFC, 0x53380D13, 0x650A7354, 0x766A0ABB, 0x81C2C92E, 0x92722C85,
            0xA2BFE8A1, 0xA81A664B, 0xC24B8B70, 0xC76C51A3, 0xD192E819, 0xD6990624, 0xF40E3585, 0x106AA070,
            0x19A4C116, 0x1E376C08, 0x2748774C, 0x34B0BCB5, 0x391C0CB3, 0x4ED8AA4A, 0x5B9CCA4F, 0x682E6FF3,
            0x748F82EE, 0x78A5636F, 0x84C87814, 0x8CC70208, 0x90BEFFFA, 0xA4506CEB, 0xBEF9A3F7, 0xC67178F2,
        ];

    internal static byte[] HashData(ReadOnlySpan<byte> data)
    {
        Span<uint> state = stackalloc uint[InitialState.Length];
        InitialState.CopyTo(state);
        int rest = data.Length % BlockBytes;
        Compress(state, data[..^rest]);

        // The padding is a set bit, zeros, and the length in bits.
        Span<byte> last = new byte[rest + 1 + sizeof(long) > BlockBytes ? 2 * BlockBytes : BlockBytes];
        data[^rest..].CopyTo(last);
        last[rest] = 0x80;
        BinaryPrimitives.WriteInt64BigEndian(last[^sizeof(long)..], data.Length * 8L);
        Compress(state, last);

        byte[] hash = new byte[224 / 8];
        for (int i = 0; i < hash.Length / sizeof(uint); i++)
        {
            BinaryPrimitives.WriteUInt32BigEndian(hash.AsSpan(i * sizeof(uint)), state[i]);
        }

        return hash;
    }

    private static void Compress(Span<uint> state, ReadOnlySpan<byte> blocks)
    {
        Span<uint> words = stackalloc uint[RoundConstants.Length];
        for (; !blocks.IsEmpty; blocks = blocks[BlockBytes..])
        {
            (uint a, uint b, uint c, uint d) = (state[0], state[1], state[2], state[3]);
            (uint e, uint f, uint g, uint h) = (state[4], state[5], state[6], state[7]);
            for (int i = 0; i < words.Length; i++)
            {
                words[i] =
                    i < 16
                        ? BinaryPrimitives.ReadUInt32BigEndian(blocks[(i * sizeof(uint))..])
                        : unchecked(
                            words[i - 16]
                            + Spread(words[i - 15], 7, 18, 3)
                            + words[i - 7]
                            + Spread(words[i - 2], 17, 19, 10)
                        );
                uint first = unchecked(h + Rotate(e, 6, 11, 25) + ((e & f) ^ (~e & g)) + RoundConstants[i] + words[i]);
                uint second = unchecked(Rotate(a, 2, 13, 22) + ((a & b) ^ (a & c) ^ (b & c)));
                (a, b, c, d, e, f, g, h) = (unchecked(first + second), a, b, c, unchecked(d + first), e, f, g);
            }

            ReadOnlySpan<uint> added = [a, b, c, d, e, f, g, h];
            for (int i = 0; i < state.Length; i++)
            {
                state[i] = unchecked(state[i] + added[i]);
            }
        }
    }

    private static uint Rotate(uint word, int first, int second, int third) =>
        uint.RotateRight(word, first) ^ uint.RotateRight(word, second) ^ uint.RotateRight(word, third);

    private static uint Spread(uint word, int first, int second, int shift) =>
        uint.RotateRight(word, first) ^ uint.RotateRight(word, second) ^ (word >> shift);
}
