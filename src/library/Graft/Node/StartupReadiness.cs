using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Decides when a starting node becomes ready: it has its intended role, and has caught up, in every group. From then
/// on, the cluster can spare another node. Thread-safe.
/// </summary>
/// <remarks><see cref="StartupSteps"/> supplies the facts that only other nodes know.</remarks>
internal sealed class StartupReadiness(
    NodeRuntime runtime,
    NodeOptions options,
    NodeAddresses addresses,
    FormationGate formation,
    Predecessors predecessors,
    StartupGroups groups,
    bool isNewNode
)
{
    private readonly Lock _gate = new();

    // The index that each group must apply. A later leader may replace that entry, so a goal is valid for one term.
    private readonly SortedDictionary<GroupId, (Term Term, LogIndex Index)> _goals = [];
    private readonly SortedSet<GroupId> _caughtUp = [];
    private volatile bool _wasReady;
    private volatile bool _isReady;

    internal required Promotion Promotion { get; init; }

    internal required PeerOrigin Origin { get; init; }

    internal required DeclaredGroups Declared { get; init; }

    internal required ScaleDownGate ScaleDown { get; init; }

    /// <inheritdoc cref="NodeStatus.StartupPending"/>
    internal string? Pending
    {
        get
        {
            string? reason = _isReady ? null : Evaluate() ?? ScaleDown.Pending;
            if (reason is null && !_isReady)
            {
                _wasReady = true;

                // The gate is read again, because it may have ended a substitution in between.
                if (!ScaleDown.IsSubstitute && ScaleDown.Pending is null)
                {
                    _isReady = true;
                }
            }

            return reason;
        }
    }

    /// <summary>Whether nothing but <see cref="ScaleDown"/> can keep the node from becoming ready.</summary>
    internal bool IsOtherwiseReady => !_isReady && Evaluate() is null;

    private NodeId Self => runtime.Identity.Node;

    private GroupView? Default => runtime.Find(GraftNode.DefaultGroup)?.View;

    /// <summary>Whether the group's leader must be asked how far its log extends.</summary>
    internal bool NeedsGoal(GroupActor group)
    {
        lock (_gate)
        {
            return !_caughtUp.Contains(group.Id) && FindGoal(group) is null;
        }
    }

    internal void RecordLeaderView(GroupId group, MembersView view)
    {
        bool hasRole =
            view.Find(Self) is { Member.Role: not MemberRole.Joining } && !predecessors.IsPendingIn(view.Membership);
        lock (_gate)
        {
            if (hasRole && _goals.GetValueOrDefault(group).Term < view.Term && !IsWitnessStandingIn(view))
            {
                _goals[group] = (view.Term, view.Last);
            }
        }
    }

    // While a witness stands in for this node, the newest entries have too few copies for another node to be spared.
    private bool IsWitnessStandingIn(MembersView view)
    {
        LogIndex witnessed = view.Members.Max(static each => each.Member.IsWitness ? each.Match : LogIndex.Zero);
        return view.Find(Self) is { Member.IsVoter: true } own
            && own.Match < witnessed
            && view.Members.Count(each => each.Member is { IsVoter: true, IsWitness: false } && each.Match >= witnessed)
                <= view.Membership.Quorum.Incoming.Tolerance;
    }

    private string? Evaluate() =>
        Default is null || _wasReady
            ? null
            : Promotion.CheckRemoval()
                ?? Promotion.Pending
                ?? Declared.Pending
                ?? groups.FindObstacle(Evaluate)
                ?? Origin.Pending;

    private string? Evaluate(GroupActor group)
    {
        (GroupId id, GroupView view) = (group.Id, group.View);
        Membership members = view.Membership;
        bool mustVote = id == options.DependentGroup && Default!.Membership.IsVoter(Self);
        return members.Find(Self) is not { } own ? $"The node has not joined {id} yet."
            : !formation.Admits(members) ? formation.Explain(id)
            : predecessors.AreIn(members) ? $"The node is replacing a former member in {id}."
            : own.Role == MemberRole.Joining || predecessors.AwaitsPromotion(members) || (mustVote && !own.IsVoter)
                ? $"The node is not a voter of {id} yet."
            : !HasCaughtUp(group) || members.IsJoint || !view.IsMembershipApplied
                ? $"The node has not caught up in {id} since it started."
            : addresses.IsOutdatedIn(group) ? $"The node has not recorded its new address in {id} yet."
            : group.Contracts.IsPending(view) ? $"The node has not recorded which commands it can read in {id} yet."
            : null;
    }

    private bool HasCaughtUp(GroupActor group)
    {
        lock (_gate)
        {
            if (FindGoal(group) is { } goal && group.Processed >= goal && group.HasReplayed)
            {
                _caughtUp.Add(group.Id);
            }

            return _caughtUp.Contains(group.Id);
        }
    }

    private LogIndex? FindGoal(GroupActor group)
    {
        // Every configuration that contains a new node was appended after the node's start.
        GroupView view = group.View;
        if (isNewNode && !Array.Exists(view.Membership.Members.ToArray(), static each => each.IsWitness))
        {
            return view.MembershipIndex;
        }

        // A leader has every committed entry, and only needs to replay its log.
        if (group.IsElected && _goals.GetValueOrDefault(group.Id).Term < view.Term)
        {
            _goals[group.Id] = (view.Term, view.MembershipIndex);
        }

        return _goals.TryGetValue(group.Id, out (Term Term, LogIndex Index) goal) && goal.Term >= view.Term
            ? goal.Index
            : null;
    }
}
