using System.Security.Cryptography;
using System.Text;

namespace Graft.Network;

/// <summary>
/// The acceptor's authentication challenge: a nonce and the key derivation parameters. Sent in a separate frame, in
/// response to the Hello frame.
/// </summary>
internal sealed record Challenge(UInt128 Nonce, int Iterations, byte[] Salt)
{
    private const int HeadBytes = 16 + sizeof(int) + 1;

    internal static Challenge Of(Verifier verifier) =>
        new(Entropy.Nonce(), verifier.Iterations, verifier.Salt.ToArray());

    internal byte[] Encode()
    {
        byte[] body = new byte[HeadBytes + Salt.Length];
        var writer = new WireWriter(body);
        writer.Write((ulong)(Nonce >> 64));
        writer.Write((ulong)(Nonce & ulong.MaxValue));
        writer.Write((uint)Iterations);
        writer.Write((byte)Salt.Length);
        writer.Write(Salt);
        return body;
    }

    /// <summary>Parses a challenge. Returns null for malformed input, and never throws.</summary>
    internal static Challenge? TryRead(ReadOnlySpan<byte> source)
    {
        var reader = new WireReader(source);
        ulong high = reader.ReadUInt64();
        ulong low = reader.ReadUInt64();
        uint iterations = reader.ReadUInt32();
        byte[] salt = reader.ReadBytes(reader.ReadByte()).ToArray();
        return reader.HasFailed || iterations is 0 or > Verifier.IterationsMax || salt.Length > Verifier.SaltBytesMax
            ? null
            : new Challenge(new UInt128(high, low), (int)iterations, salt);
    }

    /// <summary>
    /// Hashes the handshake messages of both sides, which binds a proof to this connection and to the connection kind.
    /// </summary>
    /// <param name="kind">The kind of connection.</param>
    /// <param name="hello">The body of the hello frame.</param>
    /// <param name="challenge">The body of the challenge frame.</param>
    /// <param name="target">
    /// The <see cref="Hello.Target"/>. The Hello frame also contains the target, but a node of version 0.1.0 does not
    /// check that field.
    /// </param>
    internal static byte[] Transcript(
        ConnectionKind kind,
        ReadOnlySpan<byte> hello,
        ReadOnlySpan<byte> challenge,
        NodeAddress? target = null
    )
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData([(byte)kind]);
        hash.AppendData(SHA256.HashData(hello));
        hash.AppendData(SHA256.HashData(challenge));
        hash.AppendData(Encoding.UTF8.GetBytes(target?.ToString() ?? ""));
        return hash.GetHashAndReset();
    }
}
