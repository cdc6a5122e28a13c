using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Decides which edits one configuration of a group lacks, and which of them must wait.</summary>
internal sealed class GroupReconciliation(
    NodeRoutes routes,
    GroupId id,
    MembersView view,
    MembersView target,
    Instant deadline,
    CancellationToken cancellation
)
{
    private readonly SortedDictionary<NodeId, Absence> _absences = [];

    // Why a member of the default group isn't in this group.
    private enum Absence
    {
        Unknown,
        NotHosted,
        Removed,
        NotJoinedYet,
    }

    internal async Task<PendingEdit[]> FindLackingAsync(PendingEdit[] edits)
    {
        List<PendingEdit> lacking = [];
        foreach (PendingEdit edit in edits)
        {
            bool isLacking = (view.Find(edit.Node), edit) switch
            {
                ({ } member, { Verb: null }) => target.Find(edit.Node) is { Address.Length: > 0 } moved
                    && moved.Address != member.Address,
                (null, { IsAddition: true }) => await ExplainAsync(edit.Node) != Absence.NotHosted,
                (null, { Verb: MembershipVerb.Promote or MembershipVerb.Demote }) => await IsExpectedAsync(
                    edit.Node,
                    mustRespond: !edit.DropsVote
                ),
                _ => MembershipSteps.IsNeeded(edit, view.Membership),
            };
            if (isLacking)
            {
                lacking.Add(edit);
            }
        }

        return [.. lacking];
    }

    /// <summary>Returns the lacking edits that can be requested now, and the reason that another must wait.</summary>
    internal async Task<(PendingEdit[] Ready, string? Wait)> SelectReadyAsync(PendingEdit[] lacking)
    {
        List<PendingEdit> ready = [];
        string? wait = null;
        foreach (PendingEdit edit in lacking)
        {
            MemberView? member = view.Find(edit.Node);
            if (
                member is null
                && await ExplainAsync(edit.Node) is var absence
                && (absence == Absence.Unknown || !edit.IsAddition)
            )
            {
                wait ??=
                    absence == Absence.Unknown ? $"{edit.Node} is not responding" : $"{edit.Node} has not joined yet";
            }
            else if (
                // A voter that is down provides no copy, so nothing is gained by keeping it.
                edit is { DropsVote: true, IsForced: false }
                && member is { Member.IsVoter: true, IsReachable: true }
                && await FindArrivingAsync(lacking) is { } arriving
            )
            {
                wait ??= $"{edit.Node} keeps its vote until {arriving} has caught up";
            }
            else
            {
                // The node's role may have changed since it was added to the default group.
                ready.Add(
                    edit.IsAddition
                        ? edit with
                        {
                            Verb = MembershipSteps.AdditionOf(target.Find(edit.Node)!.Member),
                        }
                        : edit
                );
            }
        }

        return ([.. ready], wait);
    }

    // Finds a node that is to become a voter of this group, but doesn't have the group's data yet.
    private async Task<NodeId?> FindArrivingAsync(PendingEdit[] lacking)
    {
        foreach (
            MemberView voter in target.Members.Where(static each =>
                each.Member is { Role: not MemberRole.Learner, IsWitness: false }
            )
        )
        {
            // A node that was deleted before it became ready never arrives.
            if (voter.Member.Role == MemberRole.Joining && voter.SilentFor >= MembershipSteps.LostAfter)
            {
                continue;
            }

            if (
                lacking.Any(edit => edit.Node == voter.Node && edit.Verb is not null)
                || (
                    view.Find(voter.Node) is { } member
                        ? member.Member.Role == MemberRole.Joining
                        : await IsExpectedAsync(voter.Node, mustRespond: false)
                )
            )
            {
                return voter.Node;
            }
        }

        return null;
    }

    // Whether an absent node may be about to join this group (G5).
    private async Task<bool> IsExpectedAsync(NodeId node, bool mustRespond) =>
        (mustRespond || target.Find(node) is { IsReachable: true })
        && await ExplainAsync(node) is Absence.NotJoinedYet or Absence.Unknown;

    private async Task<Absence> ExplainAsync(NodeId node)
    {
        if (_absences.TryGetValue(node, out Absence known))
        {
            return known;
        }

        try
        {
            // A node that is added after this view was read would also look like a former member while it replays the
            // log, so check that the view is still current.
            return _absences[node] = await routes.DescribeAsync(node, id, deadline, cancellation) switch
            {
                null => Absence.NotHosted,
                { Membership.Members.IsEmpty: false } when await IsCurrentAsync() => Absence.Removed,
                _ => Absence.NotJoinedYet,
            };
        }
        catch (GraftException)
        {
            return _absences[node] = Absence.Unknown;
        }
    }

    private async Task<bool> IsCurrentAsync() =>
        (await routes.RosterOf(id).ListAsync(routes.TimeoutOf(deadline), cancellation)).Index == view.Index;
}
