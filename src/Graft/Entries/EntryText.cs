using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Formats log entries as text, for tools that inspect a log (docs/internals/entry-format.md).</summary>
public static class EntryText
{
    /// <summary>Returns a one-line description of an entry. Accepts any payload, including a malformed one.</summary>
    /// <param name="kind">The kind of entry.</param>
    /// <param name="payload">The entry's payload as stored in the log.</param>
    /// <param name="describe">A function that describes one of the application's commands.</param>
    public static string Describe(
        EntryKind kind,
        ReadOnlyMemory<byte> payload,
        Func<ReadOnlyMemory<byte>, string> describe
    )
    {
        ArgumentNullException.ThrowIfNull(describe);
        if (kind == EntryKind.NoOp)
        {
            return "a leader's term begins";
        }

        if (kind == EntryKind.Membership)
        {
            return MembershipCodec.TryRead(payload.Span, out Membership members, out _)
                ? $"members: {members}"
                : "members, in a form that isn't known here";
        }

        if (!EntryEnvelope.TryRead(payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command))
        {
            return "written by a newer program, or a witness's, which has no content";
        }

        return envelope.Form switch
        {
            WriteForm.Command => describe(command),
            WriteForm.OpenSession => "a client's session is opened",
            WriteForm.CloseSession => $"session {envelope.Session} is closed",
            WriteForm.KeepAlive => $"session {envelope.Session} is in use",
            WriteForm.Fence => $"number {envelope.Sequence} of session {envelope.Session} is settled",
            WriteForm.Announce when command.Length >= 8 =>
                $"{new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(command.Span))} is reached at {Encoding.UTF8.GetString(command.Span[8..])}",
            WriteForm.CompareStates => "nodes compare their states",
            WriteForm.ReportDigest => "a node says what its state comes to",
            WriteForm.SkipEntry when SkipCommand.TryRead(command.Span, out LogIndex skipped) =>
                $"entry {skipped} is passed over",
            _ => envelope.Form.ToString(),
        };
    }

    /// <summary>
    /// Returns the time at which a leader accepted the command, by the leader's clock, or null if the entry has no
    /// timestamp.
    /// </summary>
    public static DateTimeOffset? TimeOf(EntryKind kind, ReadOnlyMemory<byte> payload) =>
        kind == EntryKind.Command
        && EntryEnvelope.TryRead(payload, out EntryEnvelope envelope, out _)
        && envelope.WallTicks is > 0 and < 2_500_000_000_000_000_000
            ? DateTimeOffset.UnixEpoch.AddTicks(envelope.WallTicks)
            : null;
}
