using System.CommandLine;
using Graft.Consensus;
using Graft.Server;

namespace Graft.Cli;

/// <summary>The flags of <c>graft start</c> that select the role in which a new node joins.</summary>
internal static class RoleFlags
{
    internal static readonly Option<bool> Learner = new("--learner")
    {
        Description = "Join as a learner, which replicates all data and serves reads but does not vote",
    };

    internal static readonly Option<bool> Witness = new("--witness")
    {
        Description = "Join as a witness, which votes but stores no data and serves no queries",
    };

    internal static MemberKind Read(ParseResult typed) => Choose(typed.GetValue(Learner), typed.GetValue(Witness));

    /// <exception cref="FailureException">Both flags are set.</exception>
    internal static MemberKind Choose(bool isLearner, bool isWitness) =>
        (isLearner, isWitness) switch
        {
            (true, true) => throw Failure.Usage("--learner and --witness can't be used together"),
            (true, false) => MemberKind.Learner,
            (false, true) => MemberKind.Witness,
            _ => MemberKind.Voter,
        };

    /// <exception cref="FailureException">A member that stores data was started as a witness.</exception>
    internal static void ThrowIfIgnored(ServerOptions start, Member? member)
    {
        if (start.JoinAs == MemberKind.Witness && member is { IsWitness: false, Id: var id })
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"--witness: {start.DataDirectory} belongs to a node that stores data")
                {
                    Facts =
                    [
                        "to keep the node as it is, start it without --witness",
                        $"to make it a witness, run graft member remove {id}, and start it with an empty directory",
                    ],
                }
            );
        }
    }

    /// <exception cref="FailureException">The node would bootstrap a cluster in a role that can't lead.</exception>
    internal static void Validate(ServerOptions start)
    {
        if (start.Found && start.JoinAs != MemberKind.Voter)
        {
            (string role, string need) =
                start.JoinAs == MemberKind.Learner ? ("learner", "be a voter") : ("witness", "store data");
            throw Failure.Usage(
                $"--{role}: the node that bootstraps a cluster must {need}; a {role} can only join an existing cluster",
                $"graft start {start.Listen} -c PEER --{role}"
            );
        }
    }
}
