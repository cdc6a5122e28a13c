using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The response to <see cref="CallMethod.ListMembers"/>: the leader's view of a group's members.</summary>
/// <remarks>
/// <code>
/// flags u8 (bit 0: change in progress) · leader u64 · term varint · membership index varint · last index varint
/// · membership: length u16, MembershipCodec
/// · per member, in order: phase u8 · flags u8 (bit 0: reachable) · match varint · lag varint · silent for, ms, varint
///   · snapshot bytes varint · snapshot total varint · address, prefixed with name@ if named: length u8, UTF-8
/// </code>
/// </remarks>
/// <param name="Leader">The leader.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Index">
/// The log index of the configuration. A conditional membership change specifies this as the expected index.
/// </param>
/// <param name="Last">The last index of the leader's log.</param>
/// <param name="Membership">The effective configuration.</param>
/// <param name="IsChanging">Whether the configuration is joint or not yet committed.</param>
/// <param name="Members">The members, in the order of the configuration.</param>
public sealed record MembersView(
    NodeId Leader,
    Term Term,
    LogIndex Index,
    LogIndex Last,
    Membership Membership,
    bool IsChanging,
    ImmutableArray<MemberView> Members
)
{
    /// <summary>How long a voter may take to receive an entry before health reports count it as lagging.</summary>
    internal static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);

    private const byte Changing = 1;
    private const byte Reachable = 1;
    private const ulong SilentMillisecondsMax = long.MaxValue / TimeSpan.TicksPerMillisecond;
    private const int RowBytesMax = 3 + (5 * WireWriter.VarintBytesMax) + byte.MaxValue;

    /// <summary>Returns the member with the given id, or null if the node is not a member.</summary>
    public MemberView? Find(NodeId node) => Members.FirstOrDefault(member => member.Node == node);

    /// <summary>Serializes the view to its wire format.</summary>
    public byte[] Encode()
    {
        byte[] body = new byte[
            12 + (3 * WireWriter.VarintBytesMax) + MembershipCodec.GetSize(Membership) + (Members.Length * RowBytesMax)
        ];
        var writer = new WireWriter(body);
        writer.Write(IsChanging ? Changing : (byte)0);
        writer.Write(Leader.Value);
        writer.WriteVarint(Term.Value);
        writer.WriteVarint(Index.Value);
        writer.WriteVarint(Last.Value);
        writer.Write((ushort)MembershipCodec.GetSize(Membership));
        MembershipCodec.Write(Membership, writer.Skip(MembershipCodec.GetSize(Membership)));
        foreach (MemberView member in Members)
        {
            writer.Write((byte)member.Phase);
            writer.Write(member.IsReachable ? Reachable : (byte)0);
            writer.WriteVarint(member.Match.Value);
            writer.WriteVarint(member.Lag);
            writer.WriteVarint((ulong)member.SilentFor.TotalMilliseconds);
            writer.WriteVarint((ulong)member.SnapshotBytes);
            writer.WriteVarint((ulong)member.SnapshotTotal);
            byte[] address = Encoding.UTF8.GetBytes(
                member.Name.Length > 0 ? $"{member.Name}@{member.Address}" : member.Address
            );
            writer.Write((byte)address.Length);
            writer.Write(address);
        }

        return body[..writer.Position];
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <returns>Null if the input is malformed.</returns>
    public static MembersView? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        MembersView? view = Read(ref reader);
        return reader.Remaining > 0 ? null : view;
    }

    internal static MembersView? Read(ref WireReader reader)
    {
        byte flags = reader.ReadByte();
        var leader = new NodeId(reader.ReadUInt64());
        var term = new Term(reader.ReadVarint());
        var index = new LogIndex(reader.ReadVarint());
        var last = new LogIndex(reader.ReadVarint());
        ReadOnlySpan<byte> encoded = reader.ReadBytes(reader.ReadUInt16());
        if (reader.HasFailed || flags > Changing || !MembershipCodec.TryRead(encoded, out Membership membership, out _))
        {
            return null;
        }

        ImmutableArray<MemberView>.Builder members = ImmutableArray.CreateBuilder<MemberView>();
        foreach (Member member in membership.Members)
        {
            if (ReadMember(ref reader, member) is not { } row)
            {
                return null;
            }

            members.Add(row);
        }

        return new MembersView(leader, term, index, last, membership, flags == Changing, members.ToImmutable());
    }

    private static MemberView? ReadMember(ref WireReader reader, Member member)
    {
        byte phase = reader.ReadByte();
        byte flags = reader.ReadByte();
        var match = new LogIndex(reader.ReadVarint());
        ulong lag = reader.ReadVarint();
        ulong silent = reader.ReadVarint();
        ulong bytes = reader.ReadVarint();
        ulong total = reader.ReadVarint();
        (string name, string address) = NodeAddress.Divide(
            Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadByte()))
        );
        bool isValid =
            !reader.HasFailed
            && phase <= (byte)CatchUpPhase.Suspect
            && flags <= Reachable
            && silent <= SilentMillisecondsMax
            && bytes <= long.MaxValue
            && total <= long.MaxValue;
        return !isValid
            ? null
            : new MemberView
            {
                Member = member,
                Address = address,
                Name = name,
                Phase = (CatchUpPhase)phase,
                Match = match,
                Lag = lag,
                SilentFor = TimeSpan.FromMilliseconds((long)silent),
                IsReachable = flags == Reachable,
                SnapshotBytes = (long)bytes,
                SnapshotTotal = (long)total,
            };
    }

    /// <summary>
    /// Returns a member if its log position is known. A new leader reports index 0, and the whole log as the lag, until
    /// it has found the position.
    /// </summary>
    internal MemberView? FindProgress(NodeId node) =>
        Find(node) is { } member and not { Phase: CatchUpPhase.Unheard or CatchUpPhase.Probing, Match.Value: 0 }
            ? member
            : null;

    /// <summary>Returns whether a member responds. A member that a new leader hasn't heard from does not.</summary>
    /// <remarks>A new leader's grace period must not let a rolling restart move on too early.</remarks>
    internal bool IsUp(MemberView member) =>
        member.Node == Leader || (member.IsReachable && member.Phase != CatchUpPhase.Unheard);

    /// <summary>Returns whether a node is a responsive voter that has the log up to an earlier last index.</summary>
    /// <remarks>The index may be from an earlier leader, whose log was longer.</remarks>
    internal bool HasCaughtUp(NodeId node, LogIndex goal) =>
        node == Leader
        || (
            Find(node) is { Member.IsVoter: true } member
            && IsUp(member)
            && (member.Lag == 0 || member.Match >= LimitFor(member, goal))
        );

    // A witness isn't sent an entry before the voters with data have stored it.
    private LogIndex LimitFor(MemberView member, LogIndex goal) =>
        member.Member.IsWitness
            ? Members
                .Where(each =>
                    each.Member is { IsVoter: true, IsWitness: false } && (each.Node == Leader || each.IsReachable)
                )
                .Aggregate(goal, static (least, each) => LogIndex.Min(least, each.Match))
            : goal;

    /// <summary>Counts the ready voters beyond a quorum. The result is negative if writes can't be committed.</summary>
    internal int CountSpareVoters(Func<NodeId, bool> isReady) =>
        Members.Count(member => member.Member.IsVoter && isReady(member.Node)) - Membership.Quorum.Incoming.Size;

    /// <summary>Returns whether a voter of this group is a learner in, or absent from, another group.</summary>
    internal bool HasVoterOutside(Membership other) => DescribeVoterOutside(other) is not null;

    /// <summary>Describes the voter that <see cref="HasVoterOutside"/> finds, or returns null.</summary>
    internal string? DescribeVoterOutside(Membership other) =>
        Members.FirstOrDefault(member =>
            member.Member.IsVoter && other.Find(member.Node) is null or { Role: MemberRole.Learner }
        )
            is { } former
            ? WithNames($"{former.Node} was removed or demoted, but still votes on the application's data")
            : null;

    /// <summary>Returns whether a node is a voter other than the leader.</summary>
    internal bool IsVotingFollower(NodeId node) => node != Leader && Find(node) is { Member.IsVoter: true };

    /// <summary>Raises each member's lag to its lag in another group, if that is known and higher.</summary>
    internal MembersView WithLagOf(MembersView? other) =>
        other is null
            ? this
            : this with
            {
                Members =
                [
                    .. Members.Select(member =>
                        member with
                        {
                            Lag = Math.Max(member.Lag, other.FindProgress(member.Node)?.Lag ?? 0),
                        }
                    ),
                ],
            };

    /// <summary>Replaces the members' IDs in a message with their names.</summary>
    internal string WithNames(string text) =>
        NodeIdText.Replace(text, Members.Select(static member => (member.Node, member.Name)));
}
