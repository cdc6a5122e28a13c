using Graft.Consensus;

namespace Graft.Grpc;

/// <summary>Converts members to protobuf messages.</summary>
internal static class MemberMessages
{
    internal static V1.Member Of(in Member member, string address) =>
        new()
        {
            Node = member.Id.ToString(),
            Role = member.Role switch
            {
                MemberRole.Voter => V1.Role.Voter,
                MemberRole.Learner => V1.Role.Learner,
                MemberRole.Joining => V1.Role.Joining,
                MemberRole.Leaving => V1.Role.Leaving,
            },
            Witness = member.IsWitness,
            Address = address,
        };

    internal static V1.Member Of(MemberView view)
    {
        V1.Member member = Of(view.Member, view.Address);
        member.Name = view.Name;
        member.Reachable = view.IsReachable;
        member.Lag = view.Lag;
        member.CaughtUp = view.Phase == CatchUpPhase.CaughtUp;
        return member;
    }
}
