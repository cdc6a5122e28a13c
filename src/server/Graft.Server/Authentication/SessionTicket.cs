using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A signed session ticket that a browser presents instead of a password: the identity, the expiry and a signature.
/// </summary>
/// <remarks>
/// Tickets are stateless, so every node with the cluster secret accepts them, even without a leader. The signature
/// covers the login's verifier and permissions. A ticket therefore becomes invalid when the password or a permission
/// changes, or when the secret that signed it is replaced.
/// </remarks>
/// <param name="IsLink">Whether this is a single-use login link rather than a cookie.</param>
/// <param name="Kind">The kind of login.</param>
/// <param name="Name">The login's name.</param>
/// <param name="Expires">When the ticket expires.</param>
/// <param name="Number">A random id.</param>
internal sealed record SessionTicket(bool IsLink, LoginKind Kind, string Name, DateTimeOffset Expires, ulong Number)
{
    private const int HeadBytes = 18;
    private const int SignatureBytes = 32;

    internal static SessionTicket New(bool isLink, Login login, DateTimeOffset expires) =>
        new(
            isLink,
            login.Kind,
            login.Name,
            expires,
            BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)))
        );

    /// <summary>Creates a login link ticket.</summary>
    /// <param name="login">The login that the link authenticates.</param>
    /// <param name="expires">When the link expires.</param>
    /// <param name="ends">
    /// When the resulting session expires, so that a link created from a cookie can't extend that cookie's session.
    /// Stored as Unix minutes in the low 32 bits of <see cref="Number"/>, which earlier versions fill with random bits.
    /// </param>
    internal static SessionTicket NewLink(Login login, DateTimeOffset expires, DateTimeOffset ends)
    {
        SessionTicket ticket = New(isLink: true, login, expires);
        return ticket with { Number = (ticket.Number << 32) | (uint)(ends.ToUnixTimeSeconds() / 60) };
    }

    /// <summary>For a link, when the resulting session expires.</summary>
    internal DateTimeOffset Ends => DateTimeOffset.FromUnixTimeSeconds((long)(Number & uint.MaxValue) * 60);

    /// <summary>Derives the signing key from a cluster secret.</summary>
    internal static byte[] KeyOf(string secret)
    {
        byte[] purpose = [.. "graft page ticket"u8];

        // On Windows, HKDF.DeriveKey rejects more than 2,048 bytes (dotnet/runtime#132542), but its two steps don't.
        byte[] extracted = HKDF.Extract(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret));
        return HKDF.Expand(HashAlgorithmName.SHA256, extracted, 32, purpose);
    }

    /// <summary>Parses a ticket without verifying its signature.</summary>
    /// <returns>Null if the string isn't a ticket.</returns>
    internal static SessionTicket? Read(string text, out byte[] signature)
    {
        signature = [];
        if (!Base64Url.IsValid(text, out int count) || count < HeadBytes + SignatureBytes)
        {
            return null;
        }

        byte[] bytes = Base64Url.DecodeFromChars(text);

        long seconds = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(2));
        if (seconds < 0 || seconds > DateTimeOffset.MaxValue.ToUnixTimeSeconds())
        {
            return null;
        }

        signature = bytes[(count - SignatureBytes)..count];
        return new SessionTicket(
            bytes[0] != 0,
            (LoginKind)bytes[1],
            Encoding.UTF8.GetString(bytes, HeadBytes, count - HeadBytes - SignatureBytes),
            DateTimeOffset.FromUnixTimeSeconds(seconds),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(10))
        );
    }

    /// <summary>Signs and encodes the ticket.</summary>
    internal string Write(byte[] key, Verifier provedBy, AccountRights rights) =>
        Base64Url.EncodeToString([.. Head(), .. Sign(key, provedBy, rights)]);

    internal byte[] Sign(byte[] key, Verifier provedBy, AccountRights rights)
    {
        using var signer = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key);
        signer.AppendData(Head());

        // A fixed-length hash separates the variable-length name from the permissions.
        signer.AppendData(SHA256.HashData(provedBy.ClientHash.Span));
        signer.AppendData(Encoding.UTF8.GetBytes(string.Join('\n', rights.Names)));
        return signer.GetHashAndReset();
    }

    private byte[] Head()
    {
        byte[] head = new byte[HeadBytes + Encoding.UTF8.GetByteCount(Name)];
        (head[0], head[1]) = (IsLink ? (byte)1 : (byte)0, (byte)Kind);
        BinaryPrimitives.WriteInt64LittleEndian(head.AsSpan(2), Expires.ToUnixTimeSeconds());
        BinaryPrimitives.WriteUInt64LittleEndian(head.AsSpan(10), Number);
        Encoding.UTF8.GetBytes(Name, head.AsSpan(HeadBytes));
        return head;
    }
}
