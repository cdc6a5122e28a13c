using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Graft.Network;

namespace Graft.Testing;

/// <summary>Replaces .NET's PBKDF2, which every login uses, under Wine.</summary>
/// <remarks>.NET calls <c>BCryptKeyDerivation</c>, which Wine 10 lacks.</remarks>
internal static class WinePbkdf2
{
    [ModuleInitializer]
    internal static void Enable()
    {
        if (Prerequisite.IsWine)
        {
            LoginKeys.Pbkdf2 = Derive;
        }
    }

    /// <summary>Computes the first block of RFC 8018, section 5.2, which is longer than a login key.</summary>
    internal static byte[] Derive(byte[] password, ReadOnlySpan<byte> salt, int iterations)
    {
        using var hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA512, password);
        byte[] key = new byte[LoginKeys.Size];
        Span<byte> round = stackalloc byte[SHA512.HashSizeInBytes];
        byte[] first = [.. salt, 0, 0, 0, 1];
        for (int i = 0; i < iterations; i++)
        {
            hmac.AppendData(i == 0 ? first.AsSpan() : round);
            hmac.GetHashAndReset(round);
            for (int at = 0; at < key.Length; at++)
            {
                key[at] ^= round[at];
            }
        }

        return key;
    }
}
