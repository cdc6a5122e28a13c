using System.Security.Cryptography;
using System.Text;

namespace Graft.Network;

/// <summary>
/// The keys derived from a password, token or secret and a salt, following SCRAM (RFC 5802, section 3).
/// </summary>
/// <remarks>
/// The client key authenticates the dialing side. The server stores only the hash of that key, which suffices to verify
/// a proof but not to create one. The server key authenticates the accepting side.
/// </remarks>
internal readonly record struct LoginKeys(byte[] Client, byte[] Server)
{
    internal const int Size = SHA256.HashSizeInBytes;

    /// <summary>Hashes a secret with a salt and an iteration count. Tests replace this under Wine.</summary>
    internal static Func<byte[], ReadOnlySpan<byte>, int, byte[]> Pbkdf2 { get; set; } = DeriveSalted;

    /// <summary>Derives the keys. The cost depends on the iteration count: about 100 ms for a password.</summary>
    internal static LoginKeys Of(string secret, ReadOnlySpan<byte> salt, int iterations)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(secret);
        byte[] salted = Pbkdf2(bytes, salt, iterations);
        var keys = new LoginKeys(
            HMACSHA256.HashData(salted, "graft client"u8),
            HMACSHA256.HashData(salted, "graft server"u8)
        );
        CryptographicOperations.ZeroMemory(bytes);
        CryptographicOperations.ZeroMemory(salted);
        return keys;
    }

    /// <summary>
    /// Computes the dialing side's proof: the client key masked with an HMAC of this connection's transcript.
    /// </summary>
    internal byte[] Prove(ReadOnlySpan<byte> transcript)
    {
        byte[] proof = HMACSHA256.HashData(SHA256.HashData(Client), transcript);
        for (int i = 0; i < Size; i++)
        {
            proof[i] ^= Client[i];
        }

        return proof;
    }

    private static byte[] DeriveSalted(byte[] secret, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(secret, salt, iterations, HashAlgorithmName.SHA512, Size);
}
