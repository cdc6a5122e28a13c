using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// One part of a result that is streamed to a remote client: a chunk from <c>SqliteStateMachine.StreamAsync</c>, or a
/// fragment of a chunk that exceeds the call size limit.
/// </summary>
/// <param name="HasMore">Whether another part follows.</param>
/// <param name="IsCut">Whether the chunk continues in the next part.</param>
/// <param name="Node">The node that holds the remaining parts.</param>
/// <param name="Id">The result's id on that node.</param>
/// <param name="Bytes">The part's data.</param>
internal readonly record struct AnswerPart(bool HasMore, bool IsCut, NodeId Node, ulong Id, ReadOnlyMemory<byte> Bytes)
{
    private const int MoreFlag = 1;
    private const int CutFlag = 2;

    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static AnswerPart Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SqlByteReader(bytes);
        int flags = reader.ReadByte("the flags of a result part");
        return new AnswerPart(
            (flags & MoreFlag) != 0,
            (flags & CutFlag) != 0,
            new NodeId(unchecked((ulong)reader.ReadInt64("a node ID"))),
            unchecked((ulong)reader.ReadInt64("a result ID")),
            reader.Rest
        );
    }

    /// <summary>Encodes the part's header and data.</summary>
    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter(1 + (2 * sizeof(long)) + Bytes.Length);
        writer.Write((byte)((HasMore ? MoreFlag : 0) | (IsCut ? CutFlag : 0)));
        writer.WriteInt64(unchecked((long)Node.Value));
        writer.WriteInt64(unchecked((long)Id));
        Bytes.Span.CopyTo(writer.Take(Bytes.Length));
        return writer.TakeArray();
    }
}
