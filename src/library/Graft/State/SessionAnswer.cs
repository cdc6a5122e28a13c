using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>The outcome of one command in a session.</summary>
/// <remarks>
/// A request digest is stored in front of the result and counts toward its length, so that a release without digests
/// can still parse the table. Such a release can remain a member as a witness.
/// </remarks>
/// <param name="Index">The index at which the command was applied or fenced.</param>
/// <param name="Answer">The state machine's result.</param>
/// <param name="Fate">Whether the result is cached, and if not, why.</param>
internal readonly record struct SessionAnswer(LogIndex Index, ReadOnlyMemory<byte> Answer, CachedResponseState Fate)
{
    private const byte HasDigest = 0x80;

    /// <summary>The digest of the request that has used the sequence number, or zero if it is unknown.</summary>
    internal ulong RequestDigest { get; init; }

    /// <summary>The stored form of <see cref="Fate"/>, which also indicates whether there is a digest.</summary>
    internal byte StoredFate => (byte)((byte)Fate | (RequestDigest != 0 ? HasDigest : 0));

    /// <summary>The number of bytes that <see cref="Write"/> needs.</summary>
    internal int Size => (RequestDigest != 0 ? sizeof(ulong) : 0) + Answer.Length;

    /// <summary>Parses <see cref="StoredFate"/> and the output of <see cref="Write"/>. Never throws.</summary>
    internal static bool TryRead(LogIndex index, byte fate, ReadOnlySpan<byte> bytes, out SessionAnswer answer)
    {
        ulong digest = 0;
        if ((fate & HasDigest) != 0 && (!BinaryPrimitives.TryReadUInt64LittleEndian(bytes, out digest) || digest == 0))
        {
            answer = default;
            return false;
        }

        byte[] result = bytes[(digest != 0 ? sizeof(ulong) : 0)..].ToArray();
        answer = new SessionAnswer(index, result, (CachedResponseState)(fate & ~HasDigest)) { RequestDigest = digest };
        return true;
    }

    /// <summary>Writes the digest, if any, and the result.</summary>
    internal void Write(Span<byte> into)
    {
        if (RequestDigest != 0)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, RequestDigest);
        }

        Answer.Span.CopyTo(into[(Size - Answer.Length)..]);
    }
}
