using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The request body of <see cref="CallMethod.Removed"/>: <c>flags u8 (bit 0: stop) · index varint · addresses, as in
/// <see cref="GroupInfo"/></c>.
/// </summary>
/// <param name="Index">The index of the committed configuration that no longer contains the node.</param>
/// <param name="ShallStop">Whether the node is asked to stop.</param>
/// <param name="Successors">
/// The addresses of the remaining members. A client or node that missed the change may know only the removed node, and
/// can get these addresses from that node.
/// </param>
internal readonly record struct RemovedCall(
    LogIndex Index,
    bool ShallStop,
    ImmutableArray<(NodeId Node, string Address)> Successors
)
{
    /// <summary>Serializes the request to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] body = new byte[1 + WireWriter.VarintBytesMax + AddressRows.GetSize(Successors)];
        var writer = new WireWriter(body);
        writer.Write(ShallStop ? (byte)1 : (byte)0);
        writer.WriteVarint(Index.Value);
        AddressRows.Write(ref writer, Successors);
        return body[..writer.Position];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out RemovedCall call)
    {
        var reader = new WireReader(body);
        byte flags = reader.ReadByte();
        call = new RemovedCall(new LogIndex(reader.ReadVarint()), flags == 1, AddressRows.Read(ref reader));
        return !reader.HasFailed && reader.Remaining == 0 && flags <= 1;
    }
}
