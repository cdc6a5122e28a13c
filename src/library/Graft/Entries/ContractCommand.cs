using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The command that records a member's <see cref="CommandContract"/>: <c>node u64 · contract</c>.</summary>
internal sealed record ContractCommand(NodeId Node, byte[] Contract)
{
    /// <summary>Releases before 0.6.0 halt at an entry of this form.</summary>
    internal const WriteForm Form = WriteCall.ContractForm;

    /// <summary>
    /// The form of the entry that contains only the leader's contract, for the later commands. Only a leader creates
    /// it, so the wire protocol doesn't accept it. Releases before 0.7.0 halt at it.
    /// </summary>
    internal const WriteForm LeaderForm = (WriteForm)15;

    /// <returns>Null if the input is malformed.</returns>
    internal static ContractCommand? TryRead(ReadOnlySpan<byte> bytes) =>
        bytes.Length > sizeof(ulong)
            ? new(new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes)), bytes[sizeof(ulong)..].ToArray())
            : null;

    internal byte[] Encode()
    {
        byte[] bytes = new byte[sizeof(ulong) + Contract.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Node.Value);
        Contract.CopyTo(bytes.AsSpan(sizeof(ulong)));
        return bytes;
    }
}
