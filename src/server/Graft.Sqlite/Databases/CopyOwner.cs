using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Identifies the only operation that may fill a copy. Ends the settings of the copy's registration.</summary>
/// <remarks>A second writer could replace the data after the first one has opened the copy to clients.</remarks>
/// <param name="Node">The node that runs the operation.</param>
/// <param name="Operation">Unique on that node, also across restarts.</param>
internal readonly record struct CopyOwner(NodeId Node, Guid Operation)
{
    internal const int Size = sizeof(ulong) + 16;

    /// <summary>Returns null unless the group was registered as a copy.</summary>
    internal static CopyOwner? Of(NamedGroup? named)
    {
        ReadOnlySpan<byte> bytes = DatabaseSteps.CopyOwnerIn(named);
        return bytes.Length == Size
            ? new CopyOwner(
                new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes)),
                new Guid(bytes[sizeof(ulong)..])
            )
            : null;
    }

    internal void Write(Span<byte> into)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(into, Node.Value);
        Operation.ToByteArray().CopyTo(into[sizeof(ulong)..]);
    }
}
