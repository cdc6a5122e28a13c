using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The response to <see cref="CallMethod.PlanMembers"/>: a dry run that shows the effect of a membership change, or why
/// the change would be rejected.
/// </summary>
/// <remarks>
/// <code>
/// view (MembersView) · membership after: length u16, MembershipCodec · flags u8 (bit 0: a successor) · [successor u64]
/// · refusal u8 · why: length u16, UTF-8 · count u8 · per warning: kind u8, length u16, UTF-8
/// </code>
/// </remarks>
public sealed record MembersPlan
{
    private const byte HasSuccessor = 1;
    private const int TextBytesMax = 4096;

    /// <summary>
    /// The planned request, conditional on the configuration index that the plan is based on. If you submit this
    /// request unchanged and the configuration has changed in the meantime, the request is rejected.
    /// </summary>
    public required MembersRequest Request { get; init; }

    /// <summary>The current members, with the replication lag of each.</summary>
    public required MembersView Now { get; init; }

    /// <summary>
    /// The final membership, after joining nodes have caught up and become voters. The current membership if the change
    /// is refused.
    /// </summary>
    public required Membership After { get; init; }

    /// <summary>
    /// The node to which the leader first transfers leadership, if the change removes the leader's vote.
    /// </summary>
    public NodeId? Successor { get; init; }

    /// <summary>The reason that the change would be rejected, or none if the change would be accepted.</summary>
    public required MembershipRefusal Refusal { get; init; }

    /// <summary>
    /// An explanation of the refusal, with the expected state, the actual state and the remedy. Empty if the change
    /// would be accepted.
    /// </summary>
    public required string Why { get; init; }

    /// <summary>
    /// Warnings for the operator to read before making the change. Empty if there are none or the change is refused.
    /// </summary>
    public required ImmutableArray<PlanWarning> Warnings { get; init; }

    /// <summary>Whether the change would be refused in the current state.</summary>
    public bool IsRefused => Refusal != MembershipRefusal.None;

    /// <summary>The current quorum: the number of voters, the number required, and the number that may fail.</summary>
    public MajorityQuorum QuorumNow => Now.Membership.Quorum.Incoming;

    /// <summary>The quorum after the change has completed.</summary>
    public MajorityQuorum QuorumAfter => After.Quorum.Incoming;

    /// <summary>Creates the exception that the actual change would throw.</summary>
    public MembershipRefusedException ToException() => new(Refusal, Why, Now.Index, Now.Leader);

    /// <summary>Serializes the plan to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] view = Now.Encode();
        byte[] explanation = Text(Why);
        byte[][] texts = [.. Warnings.Select(static warning => Text(warning.Text))];
        byte[] body = new byte[
            view.Length
                + 2
                + MembershipCodec.GetSize(After)
                + 9
                + 4
                + explanation.Length
                + texts.Sum(static text => 3 + text.Length)
        ];
        var writer = new WireWriter(body);
        writer.Write(view);
        writer.Write((ushort)MembershipCodec.GetSize(After));
        MembershipCodec.Write(After, writer.Skip(MembershipCodec.GetSize(After)));
        writer.Write(Successor is null ? (byte)0 : HasSuccessor);
        if (Successor is { } successor)
        {
            writer.Write(successor.Value);
        }

        writer.Write((byte)Refusal);
        writer.Write((ushort)explanation.Length);
        writer.Write(explanation);
        writer.Write((byte)texts.Length);
        for (int i = 0; i < texts.Length; i++)
        {
            writer.Write((byte)Warnings[i].Kind);
            writer.Write((ushort)texts[i].Length);
            writer.Write(texts[i]);
        }

        return body[..writer.Position];
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <param name="body">The encoded plan.</param>
    /// <param name="asked">The original request, which the response does not repeat.</param>
    /// <returns>Null if the input is malformed.</returns>
    public static MembersPlan? TryRead(ReadOnlySpan<byte> body, MembersRequest asked)
    {
        ArgumentNullException.ThrowIfNull(asked);
        var reader = new WireReader(body);
        if (
            MembersView.Read(ref reader) is not { } view
            || !MembershipCodec.TryRead(reader.ReadBytes(reader.ReadUInt16()), out Membership after, out _)
        )
        {
            return null;
        }

        byte flags = reader.ReadByte();
        NodeId? successor = flags == HasSuccessor ? new NodeId(reader.ReadUInt64()) : null;
        var refusal = (MembershipRefusal)reader.ReadByte();
        string explanation = Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadUInt16()));
        ImmutableArray<PlanWarning>.Builder warnings = ImmutableArray.CreateBuilder<PlanWarning>();
        int count = reader.ReadByte();
        for (int i = 0; i < count && !reader.HasFailed; i++)
        {
            var kind = (PlanWarningKind)reader.ReadByte();
            warnings.Add(new PlanWarning(kind, Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadUInt16()))));
        }

        return reader.HasFailed || reader.Remaining > 0 || flags > HasSuccessor
            ? null
            : new MembersPlan
            {
                Request = asked with { Expected = view.Index },
                Now = view,
                After = after,
                Successor = successor,
                Refusal = refusal,
                Why = explanation,
                Warnings = warnings.ToImmutable(),
            };
    }

    private static byte[] Text(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        return bytes.Length <= TextBytesMax ? bytes : bytes[..TextBytesMax];
    }
}
