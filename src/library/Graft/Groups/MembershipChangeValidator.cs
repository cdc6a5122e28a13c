using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Validates a membership change and predicts the result. The actual change runs the same checks, so a plan that is not
/// refused can be executed unless the group changes meanwhile.
/// </summary>
/// <param name="view">The current members, as the leader sees them.</param>
/// <param name="request">The requested change.</param>
internal sealed class MembershipChangeValidator(MembersView view, MembersRequest request)
{
    private readonly List<PlanWarning> _warnings = [];

    /// <param name="refusal">The core's verdict.</param>
    /// <param name="next">The configuration that the core would append.</param>
    internal MembersPlan Validate(MembershipRefusal refusal, Membership next)
    {
        bool isMoveOnly =
            request.Change.Edits.IsEmpty && !request.Addresses.IsEmpty && refusal == MembershipRefusal.NothingToChange;
        refusal = isMoveOnly ? MembershipRefusal.None : refusal;
        Membership after = refusal == MembershipRefusal.None ? Settled(next) : view.Membership;
        NodeId? successor = null;
        if (refusal == MembershipRefusal.None)
        {
            bool isChanged = next.IsJoint;
            refusal = CheckAddresses();
            refusal = refusal == MembershipRefusal.None && isChanged ? CheckQuorum(next) : refusal;
            if (refusal == MembershipRefusal.None && isChanged && !VotesAfter(next, view.Leader))
            {
                successor = BestSuccessor(next);
                refusal = CheckLeadershipTransfer(successor);
            }

            Warn(after, isChanged);
        }

        return new MembersPlan
        {
            Request = request with { Expected = view.Index },
            Now = view,
            After = refusal == MembershipRefusal.None ? after : view.Membership,
            Successor = successor,
            Refusal = refusal,
            Why =
                refusal == MembershipRefusal.None
                    ? ""
                    : view.WithNames(
                        $"The membership change \"{request.Change}\" (current members: "
                            + $"{view.Membership}) was rejected: {Explain(refusal, next)}."
                    ),
            Warnings =
                refusal == MembershipRefusal.None
                    ? [.. _warnings.Select(warning => warning with { Text = view.WithNames(warning.Text) })]
                    : [],
        };
    }

    /// <summary>
    /// Returns the final form of a configuration: no longer joint, with all joining members promoted to voters.
    /// </summary>
    private static Membership Settled(Membership next) =>
        Membership.Of(
            (next.IsJoint ? next.LeaveJoint() : next)
                .Members.ToArray()
                .Select(static member =>
                    member.Role == MemberRole.Joining ? member with { Role = MemberRole.Voter } : member
                )
        );

    private static bool VotesAfter(Membership next, NodeId node) => next.Find(node) is { Role: MemberRole.Voter };

    private MembershipRefusal CheckAddresses()
    {
        foreach ((NodeId node, NodeAddress _) in request.Addresses)
        {
            if (!view.Membership.Contains(node) && !IsAdded(node))
            {
                return MembershipRefusal.NotMember;
            }
        }

        if (FirstWithoutAddress() is not { } unaddressed)
        {
            return MembershipRefusal.None;
        }

        if (request.Force)
        {
            _warnings.Add(
                new PlanWarning(
                    PlanWarningKind.NoAddress,
                    $"The address of {unaddressed} is unknown, so the node is unreachable until it "
                        + "announces its address."
                )
            );
            return MembershipRefusal.None;
        }

        return MembershipRefusal.NoAddress;
    }

    private bool IsAdded(NodeId node) =>
        request.Change.Edits.Any(edit =>
            edit.Node == node
            && edit.Verb is MembershipVerb.Add or MembershipVerb.AddLearner or MembershipVerb.AddWitness
        );

    /// <summary>
    /// Returns whether the replicated address book has an address for a node that is not a member yet.
    /// </summary>
    internal required Func<NodeId, bool> HasAddress { private get; init; }

    /// <summary>Whether a member has reported that its state machine has halted.</summary>
    internal required Func<NodeId, bool> IsHalted { private get; init; }

    /// <inheritdoc cref="RaftCore.HostRank"/>
    internal Func<NodeId, ulong>? HostRank { private get; init; }

    private NodeId? FirstWithoutAddress()
    {
        foreach (MembershipEdit edit in request.Change.Edits)
        {
            if (IsAdded(edit.Node) && !HasAddress(edit.Node) && !request.Addresses.Any(row => row.Node == edit.Node))
            {
                return edit.Node;
            }
        }

        return null;
    }

    private MembershipRefusal CheckQuorum(Membership next)
    {
        MajorityQuorum quorum = next.Quorum.Incoming;
        int reachable = CountReachable(next);
        if (reachable >= quorum.Size)
        {
            return MembershipRefusal.None;
        }

        if (request.Force)
        {
            _warnings.Add(
                new PlanWarning(
                    PlanWarningKind.QuorumUnreachable,
                    $"{DescribeReachable(next)}. The change is forced and may never complete."
                )
            );
            return MembershipRefusal.None;
        }

        return MembershipRefusal.QuorumUnreachable;
    }

    private MembershipRefusal CheckLeadershipTransfer(NodeId? successor)
    {
        if (successor is { } next)
        {
            _warnings.Add(
                new PlanWarning(
                    PlanWarningKind.LeaderLeaves,
                    $"{view.Leader} is the leader and will transfer leadership to {next} first."
                )
            );
            return MembershipRefusal.None;
        }

        if (request.Force)
        {
            _warnings.Add(
                new PlanWarning(
                    PlanWarningKind.LeaderLeaves,
                    $"{view.Leader} is the leader, and no other voter can take over now. The change is forced anyway."
                )
            );
            return MembershipRefusal.None;
        }

        return MembershipRefusal.HandoverFailed;
    }

    private NodeId? BestSuccessor(Membership next) =>
        view
            .Members.Where(member =>
                member.Node != view.Leader
                && member.Member is { Role: MemberRole.Voter, IsWitness: false }
                && VotesAfter(next, member.Node)
                && member.IsReachable
                && !IsHalted(member.Node)
                && member.Phase is CatchUpPhase.Log or CatchUpPhase.CaughtUp
            )
            .OrderByDescending(member => HostRank?.Invoke(member.Node))
            .ThenByDescending(static member => member.Match)
            .FirstOrDefault()
            ?.Node;

    private NodeId? FindHaltedVoter(Membership next) =>
        view.Members.FirstOrDefault(member => VotesAfter(next, member.Node) && IsHalted(member.Node))?.Node;

    private int CountReachable(Membership next)
    {
        int count = 0;
        foreach (NodeId voter in next.IncomingVoters)
        {
            count += view.Find(voter) is { IsReachable: true } ? 1 : 0;
        }

        return count;
    }

    private void Warn(Membership after, bool isChanged)
    {
        MajorityQuorum quorum = after.Quorum.Incoming;
        bool changesVoters = isChanged || quorum.Voters != view.Membership.Quorum.Incoming.Voters;
        if (changesVoters && quorum.Tolerance == 0)
        {
            Add(
                PlanWarningKind.ToleratesNothing,
                quorum.Voters == 1
                    ? "A single voter cannot tolerate any failure."
                    : $"{quorum.Voters} voters cannot tolerate any failure."
            );
        }
        else if (changesVoters && quorum.Voters % 2 == 0)
        {
            Add(
                PlanWarningKind.EvenVoters,
                $"With {quorum.Voters} voters, the fault tolerance is {quorum.Tolerance}, the same as with "
                    + $"{quorum.Voters - 1}."
            );
        }

        foreach (MemberView member in view.Members)
        {
            if (member.IsReachable)
            {
                continue;
            }

            string silent =
                $"{member.Node} has not responded for "
                + member.SilentFor.TotalSeconds.ToString("0.0", System.Globalization.CultureInfo.InvariantCulture)
                + " s";
            if (!after.Contains(member.Node))
            {
                Add(
                    PlanWarningKind.RemovedUnreachable,
                    $"{silent}, and will learn of its removal only after reconnecting."
                );
            }
            else if (after.IsVoter(member.Node))
            {
                Add(PlanWarningKind.VoterUnreachable, $"{silent} and remains a voter.");
            }
        }

        if (
            changesVoters
            && quorum.Tolerance > 0
            && CountReachable(after) == quorum.Size
            && _warnings.Any(static warning => warning.Kind == PlanWarningKind.VoterUnreachable)
        )
        {
            Add(
                PlanWarningKind.NoVoterToSpare,
                $"{DescribeReachable(after)}: one more failure would cause quorum loss."
            );
        }
    }

    private void Add(PlanWarningKind kind, string text) => _warnings.Add(new PlanWarning(kind, text));

    private string DescribeReachable(Membership next)
    {
        string silent = string.Join(
            ", ",
            next.IncomingVoters.ToArray().Where(voter => view.Find(voter) is not { IsReachable: true })
        );
        return $"{CountReachable(next)} of {next.IncomingVoters.Length} voters can be reached (unreachable: "
            + $"{silent}), and a quorum requires {next.Quorum.Incoming.Size}";
    }

    private string Explain(MembershipRefusal refusal, Membership next) =>
        refusal switch
        {
            MembershipRefusal.ChangeInProgress =>
                $"the change at index {view.Index} is still in progress; wait for it to complete",
            MembershipRefusal.NoOwnTermCommit => "the new leader has not committed an entry yet; retry shortly",
            MembershipRefusal.IndexMismatch =>
                $"the current configuration has index {view.Index}, but index {request.Expected} was expected; "
                    + "review the current members and retry",
            MembershipRefusal.TransferInProgress => "a leadership transfer is in progress; retry on the new leader",
            MembershipRefusal.Overloaded => "too many entries are uncommitted; retry shortly",
            MembershipRefusal.NothingToChange => "it would not change anything",
            MembershipRefusal.EditedTwice =>
                $"{FindNodeName(edit => request.Change.Edits.Count(other => other.Node == edit.Node) > 1)} is "
                    + "listed more than once; each node must appear only once in a change",
            MembershipRefusal.AlreadyMember =>
                $"{FindNodeName(edit => IsAdded(edit.Node) && view.Membership.Contains(edit.Node))} is already a "
                    + "member; promote or demote it instead",
            MembershipRefusal.NotMember => $"{NonMemberName()} is not a member",
            MembershipRefusal.NotLearner =>
                $"{FindNodeName(edit => edit.Verb == MembershipVerb.Promote && view.Membership.IsVoter(edit.Node))} "
                    + "is already a voter; only a learner can be promoted",
            MembershipRefusal.NotVoter =>
                $"{FindNodeName(edit => edit.Verb == MembershipVerb.Demote && !view.Membership.IsVoter(edit.Node))} "
                    + "is not a voter; only a voter can be demoted",
            MembershipRefusal.NotCaughtUp =>
                $"{DescribeSlow()}, and a quorum that includes it might be unable to commit; "
                    + "wait until it has caught up",
            MembershipRefusal.NoVoterLeft => "no voter that stores data would remain; add another voter first",
            MembershipRefusal.TooManyWitnesses =>
                "witnesses alone would form a quorum, so a committed write might not be stored on any node; "
                    + "add voters that store data, or remove a lost witness first",
            MembershipRefusal.TooManyMembers => $"a group must not have more than {Membership.MembersMax} members",
            MembershipRefusal.NoAddress =>
                $"the address of {FirstWithoutAddress()} is unknown; specify the address with the change, or start "
                    + "the node so that it joins automatically",
            MembershipRefusal.QuorumUnreachable => $"{DescribeReachable(next)}, so the change might never complete; "
                + "bring the unreachable voters back first, or force the change",
            MembershipRefusal.HandoverFailed when FindHaltedVoter(next) is { } halted =>
                $"{view.Leader} is the leader and would no longer be a voter, and no remaining voter can take over: "
                    + $"the state machine of {halted} has halted; repair that node first, or force the change",
            MembershipRefusal.HandoverFailed =>
                $"{view.Leader} is the leader and would no longer be a voter, and no remaining voter is reachable "
                    + "and able to take over; bring one back first, or force the change",
            _ => $"the log of {view.Leader} has failed",
        };

    private string FindNodeName(Func<MembershipEdit, bool> predicate) =>
        request.Change.Edits.Where(predicate).Select(static edit => edit.Node.ToString()).FirstOrDefault() ?? "a node";

    private string NonMemberName()
    {
        ImmutableArray<NodeId> named =
        [
            .. request.Change.Edits.Where(edit => !IsAdded(edit.Node)).Select(static edit => edit.Node),
            .. request.Addresses.Select(static row => row.Node),
        ];
        return named
            .Where(node => !view.Membership.Contains(node) && !IsAdded(node))
            .Select(static node => node.ToString())
            .FirstOrDefault()
            ?? "a node listed in the change";
    }

    private string DescribeSlow()
    {
        MemberView? slow = request
            .Change.Edits.Where(static edit => edit.Verb == MembershipVerb.Promote)
            .Select(edit => view.Find(edit.Node))
            .FirstOrDefault(static member => member is not { Phase: CatchUpPhase.CaughtUp, IsReachable: true });
        return slow is null
            ? "the learner hasn't caught up"
            : $"{slow.Node} hasn't caught up ({slow.Lag} entries behind, {slow.Phase})";
    }
}
