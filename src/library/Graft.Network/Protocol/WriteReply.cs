using Graft.Consensus;

namespace Graft.Network;

/// <summary>Encodes the response to a successful write: <c>index varint · result: the rest</c>.</summary>
internal static class WriteReply
{
    /// <summary>Serializes a write result to its wire format.</summary>
    public static byte[] Encode(in WriteResult result)
    {
        Span<byte> head = stackalloc byte[WireWriter.VarintBytesMax];
        var writer = new WireWriter(head);
        writer.WriteVarint(result.Index.Value);
        return [.. head[..writer.Position], .. result.Answer.Span];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> body, out WriteResult result)
    {
        var reader = new WireReader(body.Span);
        var index = new LogIndex(reader.ReadVarint());
        result = new WriteResult(index, reader.HasFailed ? default : body[reader.Position..]);
        return !reader.HasFailed;
    }
}
