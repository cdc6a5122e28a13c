using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A membership change request: the body of <see cref="CallMethod.ChangeMembers"/> and
/// <see cref="CallMethod.PlanMembers"/>.
/// </summary>
/// <remarks>
/// <code>
/// flags u8 (1 compare, 2 stop the removed, 4 force, 8 all groups) · [expected index varint]
/// · count u16 · per edit: verb u8, node u64
/// · count u16 · per address: node u64, length u8, UTF-8
/// </code>
/// The verbs are encoded as <c>add 1, add learner 2, add witness 3, promote 4, demote 5, remove 6</c>.
/// </remarks>
/// <param name="Change">
/// The edits, applied in one step. May be empty if <see cref="Addresses"/> is not, in which case only addresses change.
/// </param>
/// <param name="Expected">
/// The expected configuration index. The change is refused if the current index differs. Null for an unconditional
/// change.
/// </param>
public sealed record MembersRequest(MembershipChange Change, LogIndex? Expected = null)
{
    private const byte HasExpected = 1;
    private const byte StopsRemoved = 2;
    private const byte IsForced = 4;
    private const byte CoversAllGroups = 8;
    private const byte AllFlags = HasExpected | StopsRemoved | IsForced | CoversAllGroups;

    private static readonly MembershipVerb[] Verbs =
    [
        MembershipVerb.Add,
        MembershipVerb.AddLearner,
        MembershipVerb.AddWitness,
        MembershipVerb.Promote,
        MembershipVerb.Demote,
        MembershipVerb.Remove,
    ];

    /// <summary>
    /// New node addresses: for added nodes that have not announced their own, and for members that have moved.
    /// </summary>
    public ImmutableArray<(NodeId Node, NodeAddress Address)> Addresses { get; init; } = [];

    /// <summary>
    /// Whether removed nodes are asked to shut down. Otherwise a removed node reports the removal and stays idle.
    /// </summary>
    public bool StopRemoved { get; init; }

    /// <summary>
    /// Whether to make the change even if it may not complete: too few voters respond, an address is missing, or
    /// leadership cannot be transferred.
    /// </summary>
    public bool Force { get; init; }

    /// <summary>
    /// Whether the default group's leader applies the change to all groups. The response is then a
    /// <c>ChangeOutcome</c>.
    /// </summary>
    internal bool AllGroups { get; init; }

    /// <summary>Serializes the request to its wire format.</summary>
    /// <exception cref="OverflowException">
    /// An address exceeds <see cref="NodeAddress.BytesMax"/> bytes. Addresses accepted by
    /// <see cref="NodeAddress.TryParse"/> never do.
    /// </exception>
    public byte[] Encode()
    {
        byte[] body = new byte[
            5 + WireWriter.VarintBytesMax + (Change.Edits.Length * 9) + (Addresses.Length * (9 + NodeAddress.BytesMax))
        ];
        var writer = new WireWriter(body);
        writer.Write(
            (byte)(
                (Expected is null ? 0 : HasExpected)
                | (StopRemoved ? StopsRemoved : 0)
                | (Force ? IsForced : 0)
                | (AllGroups ? CoversAllGroups : 0)
            )
        );
        if (Expected is { } expected)
        {
            writer.WriteVarint(expected.Value);
        }

        writer.Write((ushort)Change.Edits.Length);
        foreach (MembershipEdit edit in Change.Edits)
        {
            writer.Write((byte)(Array.IndexOf(Verbs, edit.Verb) + 1));
            writer.Write(edit.Node.Value);
        }

        writer.Write((ushort)Addresses.Length);
        foreach ((NodeId node, NodeAddress address) in Addresses)
        {
            byte[] text = Encoding.UTF8.GetBytes(address.ToString());
            writer.Write(node.Value);
            writer.Write((byte)text.Length);
            writer.Write(text);
        }

        return body[..writer.Position];
    }

    // More edits than any configuration has members. The limit bounds the parsing cost, because adding an edit scans
    // all earlier edits.
    private const int EditsMax = 2 * Membership.MembersMax;

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <returns>Null if the input is malformed.</returns>
    public static MembersRequest? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        byte flags = reader.ReadByte();
        LogIndex? expected = (flags & HasExpected) != 0 ? new LogIndex(reader.ReadVarint()) : null;
        int count = reader.ReadUInt16();
        if (count > EditsMax)
        {
            return null;
        }

        MembershipChange change = MembershipChange.None;
        for (int i = 0; i < count && !reader.HasFailed; i++)
        {
            byte verb = reader.ReadByte();
            var node = new NodeId(reader.ReadUInt64());
            if (verb < 1 || verb > Verbs.Length)
            {
                return null;
            }

            change = With(change, Verbs[verb - 1], node);
        }

        ImmutableArray<(NodeId, NodeAddress)>.Builder addresses = ImmutableArray.CreateBuilder<(NodeId, NodeAddress)>();
        count = reader.ReadUInt16();
        if (count > EditsMax)
        {
            return null;
        }

        for (int i = 0; i < count && !reader.HasFailed; i++)
        {
            var node = new NodeId(reader.ReadUInt64());
            string text = Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadByte()));
            if (!NodeAddress.TryParse(text, out NodeAddress address, out _))
            {
                return null;
            }

            addresses.Add((node, address));
        }

        return reader.HasFailed || reader.Remaining > 0 || flags > AllFlags
            ? null
            : new MembersRequest(change, expected)
            {
                Addresses = addresses.ToImmutable(),
                StopRemoved = (flags & StopsRemoved) != 0,
                Force = (flags & IsForced) != 0,
                AllGroups = (flags & CoversAllGroups) != 0,
            };
    }

    internal static MembershipChange With(MembershipChange change, MembershipVerb verb, NodeId node) =>
        verb switch
        {
            MembershipVerb.Add => change.Add(node),
            MembershipVerb.AddLearner => change.AddLearner(node),
            MembershipVerb.AddWitness => change.AddWitness(node),
            MembershipVerb.Promote => change.Promote(node),
            MembershipVerb.Demote => change.Demote(node),
            _ => change.Remove(node),
        };
}
