using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The response to a change of all groups: <c>count u16 · per notified node: ID u64 · UTF-8</c>.</summary>
/// <param name="Changed">The default group's change, which is committed.</param>
/// <param name="Pending">Names the groups that still lack the change, with a reason. Empty if none does.</param>
internal sealed record ChangeOutcome(MembersChanged Changed, string Pending)
{
    /// <exception cref="UnknownOutcomeException">The response is malformed.</exception>
    internal static ChangeOutcome Read(WriteResult result)
    {
        var reader = new WireReader(result.Answer.Span);
        ImmutableArray<NodeId>.Builder notified = ImmutableArray.CreateBuilder<NodeId>();
        for (int left = reader.ReadUInt16(); left > 0 && !reader.HasFailed; left--)
        {
            notified.Add(new NodeId(reader.ReadUInt64()));
        }

        return reader.HasFailed
            ? throw new UnknownOutcomeException(
                $"The leader's response is not in a format {StableText.UnknownFormat}.",
                default
            )
            : new ChangeOutcome(
                new MembersChanged(result.Index, notified.ToImmutable()),
                Encoding.UTF8.GetString(reader.ReadBytes(reader.Remaining))
            );
    }

    internal WriteResult Encode()
    {
        byte[] text = Encoding.UTF8.GetBytes(Pending);
        byte[] body = new byte[sizeof(ushort) + (Changed.Told.Length * sizeof(ulong)) + text.Length];
        var writer = new WireWriter(body);
        writer.Write((ushort)Changed.Told.Length);
        foreach (NodeId node in Changed.Told)
        {
            writer.Write(node.Value);
        }

        writer.Write(text);
        return new WriteResult(Changed.Index, body);
    }
}
