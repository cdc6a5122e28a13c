using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The start of a group's log, and the configuration in effect there.</summary>
/// <param name="At">The last compacted entry.</param>
/// <param name="MembershipIndex">The index at which that configuration was appended.</param>
/// <param name="Membership">The encoded configuration.</param>
public readonly record struct LogStart(EntryId At, LogIndex MembershipIndex, ReadOnlyMemory<byte> Membership)
{
    /// <summary>The start of a log that has never been compacted, with no members.</summary>
    public static LogStart Zero => default;

    /// <summary>Creates a log start, encoding its configuration.</summary>
    /// <param name="at">The last compacted entry.</param>
    /// <param name="membershipIndex">The index at which the configuration was appended.</param>
    /// <param name="membership">The configuration in effect at that entry.</param>
    /// <exception cref="ArgumentException">The configuration has more members than can be encoded.</exception>
    public static LogStart Of(EntryId at, LogIndex membershipIndex, Membership membership)
    {
        byte[] encoded = new byte[MembershipCodec.GetSize(membership)];
        MembershipCodec.Write(membership, encoded);
        return new LogStart(at, membershipIndex, encoded);
    }
}
