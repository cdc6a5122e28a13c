using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The body of a response whose status is not <see cref="ReplyStatus.Done"/>.</summary>
/// <remarks>
/// <code>
/// reason u8 · flags u8 (1 leader, 2 membership refusal) · [leader u64] · [refusal u8 · membership index varint]
/// · entry term varint · entry index varint · session varint · sequence varint · text: the rest
/// </code>
/// </remarks>
/// <param name="Reason">The reason for the failure; <see cref="RejectReason.None"/> if the outcome is unknown.</param>
/// <param name="Leader">The node to retry on, or null if there is no hint.</param>
/// <param name="Write">Identifies the command whose outcome is unknown, if any.</param>
/// <param name="Text">The error message. Truncated to 4,096 bytes on the wire.</param>
internal readonly record struct FailureReply(RejectReason Reason, NodeId? Leader, WriteId Write, string Text)
{
    private const byte HasLeader = 1;
    private const byte HasRefusal = 2;
    private const int HeadMax = 11 + (5 * WireWriter.VarintBytesMax);
    private const int TextBytesMax = 4096;

    /// <summary>
    /// For a membership change, the reason for the refusal and the index of the configuration at that time.
    /// </summary>
    public (MembershipRefusal Refusal, LogIndex Index)? Members { get; init; }

    /// <summary>Serializes the reply to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] text = Encoding.UTF8.GetBytes(Text);
        Span<byte> head = stackalloc byte[HeadMax];
        var writer = new WireWriter(head);
        writer.Write((byte)Reason);
        writer.Write((byte)((Leader is null ? 0 : HasLeader) | (Members is null ? 0 : HasRefusal)));
        if (Leader is { } leader)
        {
            writer.Write(leader.Value);
        }

        if (Members is { } members)
        {
            writer.Write((byte)members.Refusal);
            writer.WriteVarint(members.Index.Value);
        }

        writer.WriteVarint(Write.Entry.Term.Value);
        writer.WriteVarint(Write.Entry.Index.Value);
        writer.WriteVarint(Write.Session);
        writer.WriteVarint(Write.Sequence);
        return [.. head[..writer.Position], .. text.AsSpan(0, Math.Min(text.Length, TextBytesMax))];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out FailureReply reply)
    {
        var reader = new WireReader(body);
        var reason = (RejectReason)reader.ReadByte();
        byte flags = reader.ReadByte();
        NodeId? leader = (flags & HasLeader) != 0 ? new NodeId(reader.ReadUInt64()) : null;
        (MembershipRefusal, LogIndex)? members =
            (flags & HasRefusal) != 0
                ? ((MembershipRefusal)reader.ReadByte(), new LogIndex(reader.ReadVarint()))
                : null;
        EntryId entry = EntryId.Of(reader.ReadVarint(), reader.ReadVarint());
        var write = new WriteId(entry, reader.ReadVarint(), reader.ReadVarint());
        reply = new FailureReply(
            reason,
            leader,
            write,
            reader.HasFailed ? "" : Encoding.UTF8.GetString(body[reader.Position..])
        )
        {
            Members = members,
        };
        return !reader.HasFailed && flags <= (HasLeader | HasRefusal);
    }
}
