using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The response to <see cref="CallMethod.Describe"/>: one node's view of a group.</summary>
/// <remarks>
/// <code>
/// flags u8 (1 leader, 2 change in progress, 4 deleted, 8 versioned) · term varint · [leader u64] · applied varint
/// · membership index varint · membership: length u16, MembershipCodec
/// · count u16 · per address: node u64, length u8, UTF-8 · session clock varint · [active version varint]
/// </code>
/// </remarks>
/// <param name="Term">The node's current term.</param>
/// <param name="Leader">The leader, if known.</param>
/// <param name="Applied">The node's applied index.</param>
/// <param name="MembershipIndex">
/// The log index of the configuration. A conditional membership change specifies this as the expected index.
/// </param>
/// <param name="Membership">The configuration.</param>
/// <param name="Addresses">
/// The announced node addresses, prefixed with <c>name@</c> for named nodes. See <see cref="NodeAddress.Divide"/>.
/// </param>
public sealed record GroupInfo(
    Term Term,
    NodeId? Leader,
    LogIndex Applied,
    LogIndex MembershipIndex,
    Membership Membership,
    ImmutableArray<(NodeId Node, string Address)> Addresses
)
{
    private const byte HasLeader = 1;
    private const byte Changing = 2;
    private const byte Deleted = 4;
    private const byte Versioned = 8;

    /// <summary>Whether the configuration is joint or not yet known to be committed.</summary>
    public bool IsChanging { get; init; }

    /// <summary>
    /// Whether the cluster has deleted the group, in which case the other fields carry no information. Only nodes
    /// receive this flag; clients get an error that the group does not exist.
    /// </summary>
    public bool IsDeleted { get; init; }

    /// <summary>
    /// The node's estimate of the session clock (the replicated time by which sessions expire), in units of 100 ns, or
    /// zero if unknown.
    /// </summary>
    public long SessionClock { get; init; }

    /// <summary>The active state machine version. Only nodes receive it.</summary>
    internal int ActiveVersion { get; init; }

    /// <summary>Serializes the response to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] membership = new byte[MembershipCodec.GetSize(Membership)];
        MembershipCodec.Write(Membership, membership);
        byte[] body = new byte[
            9 + (5 * WireWriter.VarintBytesMax) + 2 + membership.Length + AddressRows.GetSize(Addresses)
        ];
        var writer = new WireWriter(body);
        int flags = (Leader is null ? 0 : HasLeader) | (IsChanging ? Changing : 0) | (IsDeleted ? Deleted : 0);
        writer.Write((byte)(flags | (ActiveVersion > 0 ? Versioned : 0)));
        writer.WriteVarint(Term.Value);
        if (Leader is { } leader)
        {
            writer.Write(leader.Value);
        }

        writer.WriteVarint(Applied.Value);
        writer.WriteVarint(MembershipIndex.Value);
        writer.Write((ushort)membership.Length);
        writer.Write(membership);
        AddressRows.Write(ref writer, Addresses);
        writer.WriteVarint((ulong)SessionClock);
        if (ActiveVersion > 0)
        {
            writer.WriteVarint((ulong)ActiveVersion);
        }

        return body[..writer.Position];
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <returns>Null if the input is malformed.</returns>
    public static GroupInfo? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        byte flags = reader.ReadByte();
        var term = new Term(reader.ReadVarint());
        NodeId? leader = (flags & HasLeader) != 0 ? new NodeId(reader.ReadUInt64()) : null;
        var applied = new LogIndex(reader.ReadVarint());
        var index = new LogIndex(reader.ReadVarint());
        ReadOnlySpan<byte> encoded = reader.ReadBytes(reader.ReadUInt16());
        if (
            reader.HasFailed
            || flags > (HasLeader | Changing | Deleted | Versioned)
            || !MembershipCodec.TryRead(encoded, out Membership membership, out _)
        )
        {
            return null;
        }

        ImmutableArray<(NodeId, string)> addresses = AddressRows.Read(ref reader);
        ulong clock = reader.ReadVarint();
        ulong version = (flags & Versioned) != 0 ? reader.ReadVarint() : 0;
        return reader.HasFailed || reader.Remaining > 0 || clock > long.MaxValue || version > int.MaxValue
            ? null
            : new GroupInfo(term, leader, applied, index, membership, addresses)
            {
                IsChanging = (flags & Changing) != 0,
                IsDeleted = (flags & Deleted) != 0,
                SessionClock = (long)clock,
                ActiveVersion = (int)version,
            };
    }
}
