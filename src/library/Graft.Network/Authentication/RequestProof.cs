using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Network;

/// <summary>
/// Authenticates an HTTP request without sending the password or token. The proof is bound to one request, as a
/// handshake proof is bound to one connection (docs/internals/wire-format.md, section 3).
/// </summary>
internal sealed class RequestProof
{
    /// <summary>The scheme in the <c>Authorization</c> header.</summary>
    internal const string Scheme = "Graft";

    /// <summary>The length of the node's nonce, in bytes.</summary>
    internal const int NonceBytes = 32;

    // The fixed fields: the credential kind, the node's nonce, the client's nonce and the proof. The name follows them.
    private const int HeadBytes = 1 + NonceBytes + 16 + LoginKeys.Size;

    private readonly byte[] _bytes;

    private RequestProof(byte[] bytes) => _bytes = bytes;

    /// <summary>The claimed identity.</summary>
    internal Login Login => new((LoginKind)_bytes[0], Encoding.UTF8.GetString(_bytes.AsSpan(HeadBytes)), 0);

    /// <summary>The node's nonce, as echoed by the client.</summary>
    internal ReadOnlyMemory<byte> Nonce => _bytes.AsMemory(1, NonceBytes);

    private ReadOnlySpan<byte> Proof => _bytes.AsSpan(HeadBytes - LoginKeys.Size, LoginKeys.Size);

    /// <summary>Creates a proof. The first proof for a password takes about 100 ms.</summary>
    /// <param name="credential">The credential to authenticate with.</param>
    /// <param name="nonce">The node's nonce.</param>
    /// <param name="salt">The credential's salt.</param>
    /// <param name="iterations">The iteration count for key derivation.</param>
    /// <param name="method">The HTTP method.</param>
    /// <param name="target">The request's path and query, exactly as sent.</param>
    /// <returns>The header value that follows <see cref="Scheme"/>.</returns>
    /// <exception cref="IOException">
    /// The node requested an iteration count that is low enough to expose the password, or excessively high.
    /// </exception>
    internal static string Create(
        Credential credential,
        ReadOnlySpan<byte> nonce,
        ReadOnlySpan<byte> salt,
        int iterations,
        string method,
        string target
    )
    {
        ArgumentNullException.ThrowIfNull(credential);
        byte[] head = [(byte)credential.Kind, .. nonce, .. Entropy.Bytes(16)];
        byte[] name = Encoding.UTF8.GetBytes(credential.Name);
        byte[] proof = credential.KeysFor(salt.ToArray(), iterations).Prove(Transcript(head, name, method, target));
        return Base64Url.EncodeToString([.. head, .. proof, .. name]);
    }

    /// <summary>Parses a proof without verifying it.</summary>
    /// <returns>The proof, or null if the string is malformed.</returns>
    internal static RequestProof? TryRead(string? text)
    {
        const int BytesMax = HeadBytes + Login.NameBytesMax;
        return
            text?.Length <= Base64Url.GetEncodedLength(BytesMax)
            && Base64Url.IsValid(text, out int count)
            && count is > HeadBytes and <= BytesMax
            ? new RequestProof(Base64Url.DecodeFromChars(text))
            : null;
    }

    /// <summary>Returns whether the proof shows that the request's sender knows the verifier's secret.</summary>
    internal bool Verify(Verifier verifier, string method, string target)
    {
        ArgumentNullException.ThrowIfNull(verifier);
        ReadOnlySpan<byte> head = _bytes.AsSpan(0, HeadBytes - LoginKeys.Size);
        return verifier.Accepts(Proof, Transcript(head, _bytes.AsSpan(HeadBytes), method, target));
    }

    // A handshake transcript starts with the connection kind (1 to 3) instead of this label, so a handshake proof is
    // never valid for an HTTP request, or vice versa.
    private static byte[] Transcript(ReadOnlySpan<byte> head, ReadOnlySpan<byte> name, string method, string target)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData("graft request"u8);
        hash.AppendData(SHA256.HashData(head));
        hash.AppendData(SHA256.HashData(name));
        hash.AppendData(SHA256.HashData(Encoding.UTF8.GetBytes($"{method} {target}")));
        return hash.GetHashAndReset();
    }
}
