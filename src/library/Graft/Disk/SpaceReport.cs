using System.Buffers.Binary;
using System.Text;

namespace Graft;

/// <summary>The disk space that one member has for a group's writes.</summary>
/// <param name="AvailableBytes">The space that writes may take, so that a snapshot still fits.</param>
/// <param name="LendableBytes">The snapshot's space, which a write may use if it frees as much again.</param>
/// <param name="StateBytesMax">The size to which the state may grow.</param>
/// <param name="IsFull">Whether the member has space only for deletions.</param>
/// <param name="ExpectsSpace">Whether the member is reclaiming space.</param>
/// <param name="Usage">The result of <see cref="DiskUsage.Explain"/> if space is lacking; otherwise empty.</param>
internal readonly record struct SpaceReport(
    long AvailableBytes,
    long LendableBytes,
    long StateBytesMax,
    bool IsFull,
    bool ExpectsSpace,
    string Usage = ""
)
{
    private const int FlagsAt = 3 * sizeof(long);
    private const int UsageAt = FlagsAt + 1 + sizeof(ushort);

    /// <summary>Stands for a member that stores no commands, or that doesn't report its space.</summary>
    internal static SpaceReport Unlimited => new(DiskBudget.Unlimited, 0, DiskBudget.Unlimited, false, false);

    /// <summary>Parses the output of <see cref="Encode"/>, and ignores later fields. Null if malformed.</summary>
    internal static SpaceReport? TryRead(ReadOnlySpan<byte> body) =>
        body.Length >= UsageAt
        && BinaryPrimitives.ReadUInt16LittleEndian(body[(FlagsAt + 1)..]) is var length
        && body.Length >= UsageAt + length
            ? new SpaceReport(
                SpaceNeed.ReadSize(body),
                SpaceNeed.ReadSize(body[8..]),
                SpaceNeed.ReadSize(body[16..]),
                (body[FlagsAt] & 1) != 0,
                (body[FlagsAt] & 2) != 0,
                Encoding.UTF8.GetString(body.Slice(UsageAt, length))
            )
            : null;

    internal long AvailableFor(in SpaceNeed need) =>
        Math.Max(0, AvailableBytes + Math.Min(need.FreedBytes, LendableBytes));

    internal bool Fits(in SpaceNeed need) =>
        !IsFull && need.Bytes <= AvailableFor(need) && need.StateBytes <= StateBytesMax;

    internal byte[] Encode()
    {
        byte[] body = [.. new byte[UsageAt], .. Encoding.UTF8.GetBytes(Usage)];
        BinaryPrimitives.WriteInt64LittleEndian(body, AvailableBytes);
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(8), LendableBytes);
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(16), StateBytesMax);
        body[FlagsAt] = (byte)((IsFull ? 1 : 0) | (ExpectsSpace ? 2 : 0));
        BinaryPrimitives.WriteUInt16LittleEndian(body.AsSpan(FlagsAt + 1), (ushort)(body.Length - UsageAt));
        return body;
    }
}
