using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Encodes node addresses in a call body: <c>count u16 · per address: node u64, length u8, UTF-8</c>.
/// </summary>
internal static class AddressRows
{
    internal static int GetSize(ImmutableArray<(NodeId Node, string Address)> rows) =>
        2 + rows.Sum(static row => 9 + Encoding.UTF8.GetByteCount(row.Address));

    internal static void Write(ref WireWriter writer, ImmutableArray<(NodeId Node, string Address)> rows)
    {
        writer.Write((ushort)rows.Length);
        foreach ((NodeId node, string address) in rows)
        {
            byte[] text = Encoding.UTF8.GetBytes(address);
            writer.Write(node.Value);
            writer.Write((byte)text.Length);
            writer.Write(text);
        }
    }

    /// <summary>
    /// Decodes the output of <see cref="Write"/>. Never throws; malformed input puts the reader into the failed state.
    /// </summary>
    internal static ImmutableArray<(NodeId Node, string Address)> Read(ref WireReader reader)
    {
        int count = reader.ReadUInt16();
        ImmutableArray<(NodeId, string)>.Builder addresses = ImmutableArray.CreateBuilder<(NodeId, string)>();
        for (int i = 0; i < count && !reader.HasFailed; i++)
        {
            var node = new NodeId(reader.ReadUInt64());
            addresses.Add((node, Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadByte()))));
        }

        return addresses.ToImmutable();
    }
}
