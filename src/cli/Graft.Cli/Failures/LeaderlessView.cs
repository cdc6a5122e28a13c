using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>A cluster without a leader, as reported by its individual members.</summary>
/// <param name="Seen">The view of the first member that responded.</param>
/// <param name="Members">All members, each queried from this machine.</param>
internal sealed record LeaderlessView(GroupInfo Seen, ImmutableArray<LeaderlessView.Row> Members)
{
    /// <summary>The voters that did not respond.</summary>
    internal IEnumerable<Row> Missing => Members.Where(static row => row.Member.IsVoter && row.Answer is null);

    /// <summary>
    /// Whether a responding member knows of a leader. If so, a majority probably exists, and the missing members may
    /// only be slow.
    /// </summary>
    internal bool HearsLeader =>
        Seen.Leader is not null || Members.Any(static row => row.Answer is { Leader: not null });

    /// <summary>Whether a responding member is the leader.</summary>
    internal bool HasResponsiveLeader => Members.Any(static row => row.Answer?.Leader == row.Member.Id);

    /// <param name="Member">The member.</param>
    /// <param name="Name">The member's name, or empty for an unnamed member.</param>
    /// <param name="Address">The member's address, or empty if unknown.</param>
    /// <param name="Answer">The member's response, or null if there was none.</param>
    internal sealed record Row(Member Member, string Name, string Address, GroupInfo? Answer)
    {
        /// <summary>Why a member that is running wasn't queried; null unless its release is too old.</summary>
        internal OlderReleaseException? Refusal { get; init; }

        /// <summary>The name and address, as far as they are known.</summary>
        internal string Described => Name.Length > 0 && Address.Length > 0 ? $"{Name} ({Address})" : DisplayName;

        internal string DisplayName =>
            Name.Length > 0 ? Name
            : Address.Length > 0 ? Address
            : Member.Id.ToString();
    }
}
