using Graft.Network;

namespace Graft;

/// <summary>How many of a group's voters respond.</summary>
/// <param name="Voters">The number of voters.</param>
/// <param name="Up">The number of voters that respond.</param>
/// <param name="Needed">The quorum size.</param>
internal sealed record VoterCount(int Voters, int Up, int Needed)
{
    internal bool HasQuorum => Up >= Needed;

    internal int Spare => Math.Max(0, Up - Needed);

    internal static VoterCount Of(MembersView view) =>
        new(
            view.Members.Count(static member => member.Member.IsVoter),
            view.Members.Count(member => member.Member.IsVoter && view.IsUp(member)),
            view.Membership.Quorum.Incoming.Size
        );

    internal static VoterCount Of(ClusterFacts facts) =>
        new(
            facts.Members.Count(static member => member.Member.IsVoter),
            facts.Members.Count(static member => member.Member.IsVoter && member.IsUp),
            facts.Membership.Quorum.Incoming.Size
        );
}
