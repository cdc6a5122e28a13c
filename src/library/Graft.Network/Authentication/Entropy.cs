using System.Security.Cryptography;

namespace Graft.Network;

/// <summary>Cryptographically random bytes for salts, nonces and tokens.</summary>
/// <remarks>
/// No control flow depends on their values, so a simulation with the same seed still produces the same run.
/// </remarks>
internal static class Entropy
{
#pragma warning disable RS0030 // Seeded bytes would be predictable, and a repeated salt would reuse a key.
    internal static byte[] Bytes(int count) => RandomNumberGenerator.GetBytes(count);

    internal static void Fill(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);
#pragma warning restore RS0030

    internal static UInt128 Nonce() => System.Buffers.Binary.BinaryPrimitives.ReadUInt128LittleEndian(Bytes(16));
}
