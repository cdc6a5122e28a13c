using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft;

/// <summary>Creates default digests for state machines that have no specialized one.</summary>
public static class StateDigest
{
    /// <summary>Creates a digest over the bytes that a captured state writes.</summary>
    /// <param name="image">
    /// A captured state, which is disposed with the digest. Equal states must write identical bytes on every node.
    /// </param>
    public static IStateDigest Of(IStateImage image) => new ImageDigest(image);

    /// <summary>Creates a digest from an already computed value.</summary>
    /// <param name="value">The value to compare.</param>
    public static IStateDigest Of(UInt128 value) => new KnownDigest(value);

    /// <summary>Returns the first half of the SHA-256 hash of the bytes, as a big-endian number. Thread-safe.</summary>
    /// <param name="bytes">
    /// Bytes that represent the state. Equal states must produce identical bytes on every node.
    /// </param>
    public static UInt128 Of(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        return BinaryPrimitives.ReadUInt128BigEndian(hash);
    }

    private sealed class KnownDigest(UInt128 value) : IStateDigest
    {
        public ValueTask<UInt128> ComputeAsync(CancellationToken cancellation) => ValueTask.FromResult(value);

        public void Dispose() { }
    }

    private sealed class ImageDigest(IStateImage image) : IStateDigest
    {
        public async ValueTask<UInt128> ComputeAsync(CancellationToken cancellation)
        {
            using var hash = SHA256.Create();
            await using (var stream = new CryptoStream(Stream.Null, hash, CryptoStreamMode.Write))
            {
                await image.WriteAsync(stream, cancellation);
            }

            return BinaryPrimitives.ReadUInt128BigEndian(hash.Hash);
        }

        public void Dispose() => image.Dispose();
    }
}
