using System.Security.Cryptography;

namespace Graft.Archive;

/// <summary>Cryptographically secure random bytes.</summary>
internal static class Entropy
{
    // The bytes must be truly random, because a reused salt would give two objects the same key. No deterministic
    // simulation depends on the value.
#pragma warning disable RS0030
    internal static void Fill(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);
#pragma warning restore RS0030
}
