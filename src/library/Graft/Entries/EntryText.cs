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
            return "new leader term";
        }

        if (kind == EntryKind.Membership)
        {
            return MembershipCodec.TryRead(payload.Span, out Membership members, out _)
                ? $"members: {members}"
                : "membership change in an unknown format";
        }

        if (!EntryEnvelope.TryRead(payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command))
        {
            return "unreadable entry (written by a newer version, or stored on a witness without its payload)";
        }

        return envelope.Form switch
        {
            WriteForm.Command
                when envelope.Body == EntryBody.Part
                    && EffectsPart.TryRead(envelope.BodyOf(payload), out EffectsPart part) =>
                $"part {part.Number + 1L} of a large write",
            WriteForm.Command when envelope.Body == EntryBody.Effects && command.IsEmpty =>
                "effects of a write whose command is not logged",
            WriteForm.Command => describe(command),
            WriteForm.OpenSession => "open client session",
            WriteForm.CloseSession => $"close session {envelope.Session}",
            WriteForm.KeepAlive => $"keep session {envelope.Session} alive",
            WriteForm.Fence => $"fence sequence number {envelope.Sequence} of session {envelope.Session}",
            WriteForm.Announce when command.Length >= 8 =>
                $"set address of {new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(command.Span))} to "
                    + $"{Encoding.UTF8.GetString(command.Span[8..])}",
            WriteForm.CompareStates => "compare replica states",
            WriteForm.ReportDigest => "report state digest",
            WriteForm.SkipEntry when SkipCommand.TryRead(command.Span, out LogIndex skipped) => $"skip entry {skipped}",
            VersionCommand.Form when VersionCommand.TryRead(command.Span) is { } activation =>
                $"activate state machine version {activation.Version}",
            NameCommand.Form when NameCommand.TryRead(command.Span) is { } change => change.ToString(),
            ContractCommand.Form when ContractCommand.TryRead(command.Span) is { } record =>
                $"record the command contract of {record.Node}",
            ContractCommand.LeaderForm => "record the leader's command contract",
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
