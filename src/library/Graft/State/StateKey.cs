using System.Buffers.Binary;

namespace Graft;

/// <summary>
/// The key of a row (docs/internals/entry-format.md). Encoded big-endian, so that byte order matches key order.
/// </summary>
/// <param name="Kind">The kind of row.</param>
/// <param name="Owner">A node, a session, a group or an entry.</param>
/// <param name="Number">A sequence number in the session.</param>
internal readonly record struct StateKey(StateRowKind Kind, ulong Owner = 0, ulong Number = 0)
{
    /// <summary>Orders keys in the same way as their encoded bytes.</summary>
    internal static int Compare(StateKey left, StateKey right) =>
        left.Kind != right.Kind ? (int)left.Kind - (int)right.Kind
        : left.Owner != right.Owner ? left.Owner.CompareTo(right.Owner)
        : left.Number.CompareTo(right.Number);

    internal byte[] ToBytes()
    {
        byte[] bytes = new byte[LengthOf(Kind)];
        bytes[0] = (byte)Kind;
        if (bytes.Length > 1)
        {
            BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(1), Owner);
        }

        if (bytes.Length > 9)
        {
            BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(9), Number);
        }

        return bytes;
    }

    internal static bool TryRead(ReadOnlySpan<byte> bytes, out StateKey key)
    {
        key = default;
        if (
            bytes.IsEmpty
            || bytes[0] is < (byte)StateRowKind.Head or > (byte)StateRowKind.GroupNames
            || bytes.Length != LengthOf((StateRowKind)bytes[0])
        )
        {
            return false;
        }

        key = new StateKey(
            (StateRowKind)bytes[0],
            bytes.Length > 1 ? BinaryPrimitives.ReadUInt64BigEndian(bytes[1..]) : 0,
            bytes.Length > 9 ? BinaryPrimitives.ReadUInt64BigEndian(bytes[9..]) : 0
        );
        return true;
    }

    private static int LengthOf(StateRowKind kind) =>
        kind switch
        {
            StateRowKind.Head or StateRowKind.MachineVersion or StateRowKind.BindsSessions or StateRowKind.GroupNames =>
                1,
            StateRowKind.Answer => 17,
            _ => 9,
        };
}
