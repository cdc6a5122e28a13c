using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Decides whether a leader binds a new session to its owner (docs/internals/entry-format.md, S6). The decision is
/// recorded in the session's entry, so all members follow it.
/// </summary>
internal sealed class SessionBinding(RaftCore core, Applier applier, IPeers peers, WriteIntake intake)
{
    // After the first bound session, an older release can't be a member anyway, so a member that is down doesn't
    // matter. The nodes that a new cluster is waiting for may still run an older release.
    internal bool Binds(PendingWrite write) =>
        write is { Form: WriteForm.OpenSession, Options.Sequence: not 0 }
        && (applier.State.BindsSessions || (!intake.LacksVoters && core.Membership.Members.ToArray().All(Supports)));

    private bool Supports(Member member) =>
        member.Id == core.Id || peers.Supports(member.Id, WireFeatures.BoundSessions) == true;
}
