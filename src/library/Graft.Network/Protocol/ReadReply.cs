using Graft.Consensus;

namespace Graft.Network;

/// <summary>Encodes the response to a successful read: <c>level u8 · applied varint · result: the rest</c>.</summary>
internal static class ReadReply
{
    /// <summary>Serializes a query result to its wire format.</summary>
    public static byte[] Encode(in QueryResult result)
    {
        Span<byte> head = stackalloc byte[1 + WireWriter.VarintBytesMax];
        var writer = new WireWriter(head);
        writer.Write((byte)result.Level);
        writer.WriteVarint(result.Applied.Value);
        return [.. head[..writer.Position], .. result.Answer.Span];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> body, out QueryResult result)
    {
        var reader = new WireReader(body.Span);
        byte level = reader.ReadByte();
        var applied = new LogIndex(reader.ReadVarint());
        result = new QueryResult(
            applied,
            (ReadConsistencyKind)level,
            reader.HasFailed ? default : body[reader.Position..]
        );
        return !reader.HasFailed && level <= (byte)ReadConsistencyKind.Local;
    }
}
