using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>The 16-byte header of every message between the supervisor and the node, in both directions.</summary>
internal readonly record struct MessageHeader(int Length, byte Kind, byte Database, ushort Flags, ulong Number)
{
    /// <summary>The version of the protocol between the supervisor and the node.</summary>
    internal const int Protocol = 2;

    internal const int Size = 16;

    /// <summary>The maximum body size, in bytes.</summary>
    internal const int LengthMax = 2 << 20;

    /// <summary>
    /// The header's only flag. In a Pages message, the flag marks the commit's last part. In a Decision message, it
    /// means that the commit succeeded. In a Majority message, it means that the cluster has a quorum.
    /// </summary>
    internal const ushort Yes = 1;

    internal static MessageHeader Read(ReadOnlySpan<byte> from) =>
        new(
            BinaryPrimitives.ReadInt32LittleEndian(from),
            from[4],
            from[5],
            BinaryPrimitives.ReadUInt16LittleEndian(from[6..]),
            BinaryPrimitives.ReadUInt64LittleEndian(from[8..])
        );

    internal void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, Length);
        to[4] = Kind;
        to[5] = Database;
        BinaryPrimitives.WriteUInt16LittleEndian(to[6..], Flags);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], Number);
    }
}
