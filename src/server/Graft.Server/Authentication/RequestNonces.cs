using System.Buffers.Binary;
using System.Security.Cryptography;
using Graft.Network;

namespace Graft.Server;

/// <summary>Issues nonces for requests that authenticate with a proof. Each is valid once, for one minute.</summary>
/// <remarks>Issuing a nonce stores nothing. Only nonces used in a successful authentication are recorded.</remarks>
/// <param name="time">The clock.</param>
internal sealed class RequestNonces(TimeProvider time)
{
    private const int HeadBytes = 16;

    // The limit on recorded nonces: more than a client uses in a minute, even if it fetches one before every request.
    private const int UsedMax = 100_000;

    private static readonly long Lifetime = (long)TimeSpan.FromMinutes(1).TotalMilliseconds;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly Lock _gate = new();
    private readonly HashSet<ulong> _used = [];
    private readonly Queue<(ulong Number, long Expires)> _order = new();

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    internal byte[] Issue()
    {
        byte[] nonce = new byte[RequestProof.NonceBytes];
        BinaryPrimitives.WriteInt64LittleEndian(nonce, Now + Lifetime);
        RandomNumberGenerator.Fill(nonce.AsSpan(sizeof(long), sizeof(ulong)));
        Sign(nonce).CopyTo(nonce.AsSpan(HeadBytes));
        return nonce;
    }

    /// <summary>Whether this process issued the nonce within the last minute.</summary>
    internal bool IsOurs(ReadOnlySpan<byte> nonce) =>
        CryptographicOperations.FixedTimeEquals(Sign(nonce), nonce[HeadBytes..]) && ExpiresOf(nonce) > Now;

    /// <summary>Consumes a nonce. Succeeds only once for each.</summary>
    internal bool TryUse(ReadOnlySpan<byte> nonce)
    {
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(nonce[sizeof(long)..]);
        lock (_gate)
        {
            while (_order.TryPeek(out (ulong Number, long Expires) oldest) && oldest.Expires <= Now)
            {
                _used.Remove(_order.Dequeue().Number);
            }

            if (_used.Count >= UsedMax || !_used.Add(number))
            {
                return false;
            }

            _order.Enqueue((number, Now + Lifetime));
            return true;
        }
    }

    private static long ExpiresOf(ReadOnlySpan<byte> nonce) => BinaryPrimitives.ReadInt64LittleEndian(nonce);

    private ReadOnlySpan<byte> Sign(ReadOnlySpan<byte> nonce) =>
        HMACSHA256.HashData(_key, nonce[..HeadBytes]).AsSpan(0, RequestProof.NonceBytes - HeadBytes);
}
