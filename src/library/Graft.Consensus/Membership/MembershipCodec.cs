using System.Buffers.Binary;
using System.Globalization;

namespace Graft.Consensus;

/// <summary>Encodes and decodes a <see cref="Membership"/> for snapshots, log entries and messages.</summary>
/// <remarks>
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0     1  encoding version: 1 for the first epoch or an empty configuration, else 2
///      1     2  number of members, n
///      3     8  version 2 only: the epoch
///      …   10n  the members, sorted by id:
///            8    id
///            1    role: 0 voter, 1 learner, 2 joining, 3 leaving
///            1    bit 0: votes in the outgoing half; bit 1: witness; the others are zero
/// </code>
/// <para>
/// The encoding is canonical, so nodes can compare configurations byte by byte. No checksum is included, because every
/// enclosing format has one.
/// </para>
/// <para>
/// The role numbers are defined by this table, not by <see cref="MemberRole"/>, so that reordering the enum cannot
/// change the disk format.
/// </para>
/// </remarks>
internal static class MembershipCodec
{
    /// <summary>
    /// The maximum member count. Far larger than any real cluster, and limits the count that the decoder accepts.
    /// </summary>
    public const int MembersMax = 1024;

    /// <summary>The size of the largest encoding.</summary>
    public const int BytesMax = HeaderBytes + EpochBytes + (MembersMax * MemberBytes);

    private const byte Version = 1;
    private const byte VersionWithEpoch = 2;
    private const int HeaderBytes = 3;
    private const int EpochBytes = 8;
    private const int MemberBytes = 10;
    private const byte OutgoingFlag = 1;
    private const byte WitnessFlag = 2;

    /// <summary>Returns the number of bytes that <see cref="Write"/> needs.</summary>
    /// <exception cref="ArgumentException">There are more than <see cref="MembersMax"/> members.</exception>
    public static int GetSize(Membership membership)
    {
        ArgumentNullException.ThrowIfNull(membership);
        int count = membership.Members.Length;
        return count <= MembersMax
            ? HeaderBytes + (HasEpoch(membership) ? EpochBytes : 0) + (count * MemberBytes)
            : throw new ArgumentException(
                $"The configuration has {count} members, but at most {MembersMax} can be encoded.",
                nameof(membership)
            );
    }

    /// <summary>Encodes a configuration at the start of <paramref name="destination"/>.</summary>
    /// <returns>The number of bytes written, which equals <see cref="GetSize"/>.</returns>
    /// <exception cref="ArgumentException">
    /// There are more than <see cref="MembersMax"/> members, or the destination is too small.
    /// </exception>
    public static int Write(Membership membership, Span<byte> destination)
    {
        int size = GetSize(membership);
        if (destination.Length < size)
        {
            throw new ArgumentException(
                $"The destination has {destination.Length} bytes, but must have at least {size}.",
                nameof(destination)
            );
        }

        destination[0] = HasEpoch(membership) ? VersionWithEpoch : Version;
        BinaryPrimitives.WriteUInt16LittleEndian(destination[1..], (ushort)membership.Members.Length);
        Span<byte> rest = destination[HeaderBytes..size];
        if (HasEpoch(membership))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(rest, membership.Epoch.Value);
            rest = rest[EpochBytes..];
        }

        foreach (Member member in membership.Members)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(rest, member.Id.Value);
            rest[8] = NumberOf(member.Role);
            rest[9] = (byte)((member.VotesInOutgoing ? OutgoingFlag : 0) | (member.IsWitness ? WitnessFlag : 0));
            rest = rest[MemberBytes..];
        }

        return size;
    }

    /// <summary>Decodes a configuration. Never throws, even for malformed input.</summary>
    /// <param name="source">The encoding, without trailing bytes.</param>
    /// <param name="membership">The decoded configuration, or <see cref="Membership.Empty"/> on failure.</param>
    /// <param name="error">The error message, or an empty string on success.</param>
    public static bool TryRead(ReadOnlySpan<byte> source, out Membership membership, out string error)
    {
        membership = Membership.Empty;
        if (source.Length < HeaderBytes)
        {
            return Fail(out error, $"The encoded membership is truncated ({source.Length} bytes).");
        }

        if (source[0] is not (Version or VersionWithEpoch))
        {
            return Fail(
                out error,
                $"The membership has unsupported encoding version {source[0]}. "
                    + $"This version of Graft supports versions up to {VersionWithEpoch}."
            );
        }

        int headerBytes = HeaderBytes + (source[0] == VersionWithEpoch ? EpochBytes : 0);

        int count = BinaryPrimitives.ReadUInt16LittleEndian(source[1..]);
        if (count > MembersMax)
        {
            return Fail(out error, $"The membership has {count} members, but the maximum is {MembersMax}.");
        }

        if (source.Length != headerBytes + (count * MemberBytes))
        {
            return Fail(
                out error,
                $"A membership with {count} members must be {headerBytes + (count * MemberBytes)} bytes long, but "
                    + $"was {source.Length}."
            );
        }

        Epoch epoch =
            source[0] == VersionWithEpoch
                ? new Epoch(BinaryPrimitives.ReadUInt64LittleEndian(source[HeaderBytes..]))
                : Epoch.First;
        if (source[0] == VersionWithEpoch && (epoch.Number <= 1 || count == 0))
        {
            return Fail(
                out error,
                $"The membership has an explicit epoch ({epoch}), which is valid only for a non-empty configuration "
                    + "after a recovery."
            );
        }

        var members = new Member[count];
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> bytes = source.Slice(headerBytes + (i * MemberBytes), MemberBytes);
            if (!TryReadMember(bytes, out members[i], out error))
            {
                return false;
            }

            if (i > 0 && members[i - 1].Id >= members[i].Id)
            {
                return Fail(
                    out error,
                    $"Members must be unique and sorted by ID, but {members[i].Id} follows {members[i - 1].Id}."
                );
            }
        }

        membership = source[0] == VersionWithEpoch ? Membership.Of(members).In(epoch) : Membership.Of(members);
        error = "";
        return true;
    }

    private static bool TryReadMember(ReadOnlySpan<byte> bytes, out Member member, out string error)
    {
        member = default;
        var id = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        if (!TryReadRole(bytes[8], out MemberRole role))
        {
            return Fail(out error, $"Member {id} has unknown role {bytes[8]}.");
        }

        byte flags = bytes[9];
        if ((flags & ~(OutgoingFlag | WitnessFlag)) != 0)
        {
            return Fail(
                out error,
                $"Member {id} has unknown flags: {flags.ToString("x2", CultureInfo.InvariantCulture)}."
            );
        }

        member = new Member(
            id,
            role,
            VotesInOutgoing: (flags & OutgoingFlag) != 0,
            IsWitness: (flags & WitnessFlag) != 0
        );
        error = "";
        return role != MemberRole.Leaving
            || member.VotesInOutgoing
            || Fail(out error, $"Member {id} is leaving, and so must be a voter in the outgoing configuration.");
    }

    // The epoch is implicit for an empty configuration and for a cluster that was never recovered.
    private static bool HasEpoch(Membership membership) => membership.Epoch.Number > 1;

    private static byte NumberOf(MemberRole role) =>
        role switch
        {
            MemberRole.Voter => 0,
            MemberRole.Learner => 1,
            MemberRole.Joining => 2,
            MemberRole.Leaving => 3,
        };

    private static bool TryReadRole(byte number, out MemberRole role)
    {
        role = number switch
        {
            1 => MemberRole.Learner,
            2 => MemberRole.Joining,
            3 => MemberRole.Leaving,
            _ => MemberRole.Voter,
        };
        return number <= 3;
    }

    private static bool Fail(out string error, string message)
    {
        error = message;
        return false;
    }
}
