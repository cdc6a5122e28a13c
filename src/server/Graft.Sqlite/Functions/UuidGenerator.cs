using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>Derives a sequence of UUIDs (RFC 9562) from a seed, with SHA-256 in counter mode.</summary>
/// <remarks>The algorithm is part of the log format, because a commit may replay another node's transaction.</remarks>
/// <param name="Seed">The seed.</param>
internal record struct UuidGenerator(UuidSeed Seed)
{
    private ulong _count;
    private uint? _order;

    internal Guid NextVersion4() => Format(NextBits(), version: 4);

    /// <summary>Returns a UUID with the time, a 30-bit counter and 44 random bits (RFC 9562 §6.2, method 1).</summary>
    /// <remarks>The counter keeps the UUIDs of a write or transaction in order while the time is the same.</remarks>
    internal Guid NextVersion7(DateTimeOffset time)
    {
        UInt128 bits = NextBits();

        // The counter starts in the lower half of its range. The variant separates its first 12 bits from the rest.
        uint order = ((_order ?? (uint)(bits >> 99)) + 1) & 0x3FFF_FFFF;
        _order = order;
        ulong upper = ((ulong)Math.Max(0, time.ToUnixTimeMilliseconds()) << 16) | (order >> 18);
        ulong lower = ((ulong)(order & 0x3_FFFF) << 44) | (ulong)(bits & 0xFFF_FFFF_FFFFUL);
        return Format(new UInt128(upper, lower), version: 7);
    }

    private static Guid Format(UInt128 bits, int version)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, bits);
        bytes[6] = (byte)((version << 4) | (bytes[6] & 0x0F));
        bytes[8] = (byte)(0x80 | (bytes[8] & 0x3F));
        return new Guid(bytes, bigEndian: true);
    }

    private UInt128 NextBits()
    {
        Span<byte> input = stackalloc byte[UuidSeed.Bytes + sizeof(ulong)];
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(input, Seed.GetOrCreate());
        BinaryPrimitives.WriteUInt64LittleEndian(input[UuidSeed.Bytes..], _count++);
        SHA256.HashData(input, hash);
        return BinaryPrimitives.ReadUInt128BigEndian(hash);
    }
}
