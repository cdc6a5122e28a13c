using System.Buffers.Binary;

namespace Graft;

/// <summary>The disk space that a write needs on each node.</summary>
/// <param name="Bytes">The free space that the write takes.</param>
/// <param name="StateBytes">The size of the state afterward, or zero if the write doesn't enlarge the state.</param>
/// <param name="FreedBytes">The space that is returned before the next snapshot needs it.</param>
internal readonly record struct SpaceNeed(long Bytes, long StateBytes, long FreedBytes)
{
    private const int EncodedBytes = 3 * sizeof(long);

    /// <summary>Parses the output of <see cref="Encode"/>, and ignores later fields. Null if malformed.</summary>
    internal static SpaceNeed? TryRead(ReadOnlySpan<byte> body) =>
        body.Length < EncodedBytes ? null : new SpaceNeed(ReadSize(body), ReadSize(body[8..]), ReadSize(body[16..]));

    /// <summary>Reads another node's number, limited so that sums can't overflow.</summary>
    internal static long ReadSize(ReadOnlySpan<byte> field) =>
        Math.Clamp(BinaryPrimitives.ReadInt64LittleEndian(field), -DiskBudget.Unlimited, DiskBudget.Unlimited);

    internal byte[] Encode()
    {
        byte[] body = new byte[EncodedBytes];
        BinaryPrimitives.WriteInt64LittleEndian(body, Bytes);
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(8), StateBytes);
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(16), FreedBytes);
        return body;
    }
}
