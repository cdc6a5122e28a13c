using System.Security.Cryptography;

namespace Graft.Network;

/// <summary>
/// The stored form of a password, token or secret. A verifier suffices to check a credential, but cannot be used to
/// authenticate.
/// </summary>
public sealed class Verifier
{
    /// <summary>The iteration count for passwords. A login and an attacker's guess each cost about 100 ms.</summary>
    /// <remarks>210,000 rounds of PBKDF2 with HMAC-SHA-512, as OWASP recommends.</remarks>
    public const int PasswordIterations = 210_000;

    /// <summary>The maximum length of a salt, in bytes.</summary>
    public const int SaltBytesMax = 64;

    // Without a limit, a malicious server could keep a client hashing for minutes.
    internal const int IterationsMax = 10_000_000;

    private const int SaltBytes = 16;

    /// <summary>Creates a verifier from stored values.</summary>
    /// <param name="salt">The salt, at most <see cref="SaltBytesMax"/> bytes.</param>
    /// <param name="iterations">The iteration count. Must be positive.</param>
    /// <param name="clientHash">The hash of the client key, 32 bytes.</param>
    /// <param name="serverKey">The server key, 32 bytes.</param>
    /// <exception cref="ArgumentException">An argument is out of range.</exception>
    public Verifier(
        ReadOnlyMemory<byte> salt,
        int iterations,
        ReadOnlyMemory<byte> clientHash,
        ReadOnlyMemory<byte> serverKey
    )
    {
        if (
            salt.Length > SaltBytesMax
            || iterations is < 1 or > IterationsMax
            || clientHash.Length != LoginKeys.Size
            || serverKey.Length != LoginKeys.Size
        )
        {
            throw new ArgumentException(
                $"Invalid password verifier: {iterations} iterations, a salt of {salt.Length} bytes, and keys of "
                    + $"{clientHash.Length} and {serverKey.Length} bytes.",
                nameof(salt)
            );
        }

        (Salt, Iterations, ClientHash, ServerKey) = (salt, iterations, clientHash, serverKey);
    }

    /// <summary>Gets the salt, which is not secret and is sent to any client that attempts to authenticate.</summary>
    public ReadOnlyMemory<byte> Salt { get; }

    /// <summary>Gets the iteration count, which is not secret.</summary>
    public int Iterations { get; }

    /// <summary>Gets the hash of the client key, used to verify proofs.</summary>
    public ReadOnlyMemory<byte> ClientHash { get; }

    /// <summary>Gets the server key, used to prove to the client that this side knows the credential.</summary>
    public ReadOnlyMemory<byte> ServerKey { get; }

    /// <summary>Creates a verifier for a password. Takes about 100 ms.</summary>
    /// <exception cref="ArgumentException">The password is empty.</exception>
    public static Verifier OfPassword(string password)
    {
        ArgumentException.ThrowIfNullOrEmpty(password);
        return Of(password, Entropy.Bytes(SaltBytes), PasswordIterations);
    }

    /// <summary>
    /// Creates a verifier for a randomly generated secret, such as a token or a cluster secret. This is fast, because
    /// an unguessable secret needs no key stretching.
    /// </summary>
    /// <exception cref="ArgumentException">The secret is empty.</exception>
    public static Verifier OfSecret(string secret)
    {
        ArgumentException.ThrowIfNullOrEmpty(secret);
        return Of(secret, [], iterations: 1);
    }

    /// <summary>
    /// Returns whether a password or secret matches this verifier. The cost depends on <see cref="Iterations"/>.
    /// </summary>
    public bool Matches(string secret)
    {
        ArgumentNullException.ThrowIfNull(secret);
        LoginKeys keys = LoginKeys.Of(secret, Salt.Span, Iterations);
        return CryptographicOperations.FixedTimeEquals(SHA256.HashData(keys.Client), ClientHash.Span);
    }

    /// <summary>
    /// Returns whether another verifier was derived from the same password with the same salt, which means that the
    /// password has not been set again.
    /// </summary>
    public bool IsSameAs(Verifier? other) =>
        other is not null && CryptographicOperations.FixedTimeEquals(ClientHash.Span, other.ClientHash.Span);

    internal bool Accepts(ReadOnlySpan<byte> proof, ReadOnlySpan<byte> transcript)
    {
        if (proof.Length != LoginKeys.Size)
        {
            return false;
        }

        byte[] key = HMACSHA256.HashData(ClientHash.Span, transcript);
        for (int i = 0; i < key.Length; i++)
        {
            key[i] ^= proof[i];
        }

        return CryptographicOperations.FixedTimeEquals(SHA256.HashData(key), ClientHash.Span);
    }

    internal byte[] ComputeServerProof(ReadOnlySpan<byte> transcript) =>
        HMACSHA256.HashData(ServerKey.Span, transcript);

    private static Verifier Of(string secret, byte[] salt, int iterations)
    {
        LoginKeys keys = LoginKeys.Of(secret, salt, iterations);
        return new Verifier(salt, iterations, SHA256.HashData(keys.Client), keys.Server);
    }
}
