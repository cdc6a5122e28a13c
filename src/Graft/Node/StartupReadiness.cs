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
    NewPeerMarker newPeer,
    bool isNewNode
)
{
    private readonly Lock _gate = new();

    // The index that each group must apply. A later leader may replace that entry, so a goal is valid for one term.
    private readonly SortedDictionary<GroupId, (Term Term, LogIndex Index)> _goals = [];
    private readonly SortedSet<GroupId> _caughtUp = [];
    private readonly SortedSet<GroupId> _unhosted = [];

    // The result of each group's latest voter check: a voter that has not responded, or null if all have.
    private readonly SortedDictionary<GroupId, MemberView?> _silentVoters = [];
    private volatile GroupId[]? _witnessed;
    private volatile bool _isReady;

    /// <inheritdoc cref="NodeStatus.StartupPending"/>
    internal string? Pending
    {
        get
        {
            string? reason = _isReady ? null : Evaluate();
            if (reason is null)
            {
                _isReady = true;
            }

            return reason;
        }
    }

    /// <summary>Whether this node is a witness that must ask a member which groups to join.</summary>
    internal bool NeedsGroupList =>
        _witnessed is null && Default is { IsWitness: true } && (options.Peers.Count > 0 || predecessors.IsReplacing);

    /// <summary>Whether this node is waiting for a voter of the default group to respond.</summary>
    internal bool HasSilentVoter
    {
        get
        {
            bool isWaiting = runtime.Find(GraftNode.DefaultGroup) is { } first && DescribeVoterCheck(first) is not null;
            lock (_gate)
            {
                return isWaiting && _silentVoters.GetValueOrDefault(GraftNode.DefaultGroup) is not null;
            }
        }
    }

    private NodeId Self => runtime.Identity.Node;

    private GroupView? Default => runtime.Find(GraftNode.DefaultGroup)?.View;

    /// <summary>Returns the groups that this node should be a member of, starting with the default group.</summary>
    /// <remarks>The others are listed lazily, so that the list is as new as the caller's view of that group.</remarks>
    internal IEnumerable<GroupId> ListGroups()
    {
        yield return GraftNode.DefaultGroup;
        foreach (GroupId id in runtime.ListKnownGroups().Union(options.Groups).Union(_witnessed ?? []))
        {
            if (id != GraftNode.DefaultGroup && !runtime.IsDeleted(id) && !IsUnhosted(id))
            {
                yield return id;
            }
        }
    }

    /// <summary>Whether the group's leader must be asked how far its log extends.</summary>
    internal bool NeedsGoal(GroupActor group)
    {
        lock (_gate)
        {
            return !_caughtUp.Contains(group.Id) && FindGoal(group) is null;
        }
    }

    /// <summary>Returns why this node must wait for the group's voters to respond, or null if it needn't.</summary>
    /// <remarks>
    /// An additional voter may have returned at another address, without being able to identify its predecessor. That
    /// member may also have been removed from only some of the groups, or have survived an earlier replacement.
    /// </remarks>
    internal string? DescribeVoterCheck(GroupActor group)
    {
        Membership members = group.View.Membership;
        if (
            !newPeer.Exists
            || !members.IsVoter(Self)
            || (
                predecessors.HasAny
                && members.Members.Length <= ListedNodes.CountOf(options)
                && Array.TrueForAll(members.IncomingVoters.ToArray(), Default!.Membership.Contains)
            )
        )
        {
            return null;
        }

        lock (_gate)
        {
            return !_silentVoters.TryGetValue(group.Id, out MemberView? silent)
                    ? $"The node is checking that all voters of {group.Id} respond."
                : silent is null ? null
                : $"This node may be a replacement for {silent.Node} at {silent.Address}, a voter of {group.Id} that "
                    + "has not responded since this node joined. Start that member, or remove it if it is lost: "
                    + $"graft member remove {silent.Node}";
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

        if (view.Membership.IsVoter(Self) && !view.IsChanging && !predecessors.IsPendingIn(view.Membership))
        {
            MemberView? silent = view.Members.FirstOrDefault(each => each.Member.IsVoter && each.Match < view.Index);
            lock (_gate)
            {
                _silentVoters[group] = silent;
            }
        }
    }

    /// <summary>Records that the application has no state machine for a group.</summary>
    internal void RecordUnhosted(GroupId group)
    {
        lock (_gate)
        {
            _unhosted.Add(group);
        }
    }

    internal void RecordWitnessed(GroupId[] groups) => _witnessed = groups;

    // While a witness stands in for this node, the newest entries have too few copies for another node to be spared.
    private bool IsWitnessStandingIn(MembersView view)
    {
        LogIndex witnessed = view.Members.Max(static each => each.Member.IsWitness ? each.Match : LogIndex.Zero);
        return view.Find(Self) is { Member.IsVoter: true } own
            && own.Match < witnessed
            && view.Members.Count(each => each.Member is { IsVoter: true, IsWitness: false } && each.Match >= witnessed)
                <= view.Membership.Quorum.Incoming.Tolerance;
    }

    private bool IsUnhosted(GroupId group)
    {
        lock (_gate)
        {
            return _unhosted.Contains(group);
        }
    }

    private string? Evaluate() =>
        Default is null
            ? null
            : ListGroups()
                .Take(Planted.ReadyAfterDefaultGroup ? 1 : int.MaxValue)
                .Select(Evaluate)
                .FirstOrDefault(static reason => reason is not null)
                ?? (NeedsGroupList ? "The node is asking the other members for the list of groups." : null);

    private string? Evaluate(GroupId id)
    {
        if (runtime.Find(id) is not { View: { Membership: var members } view } group)
        {
            return $"The node has not joined {id} yet.";
        }

        bool mustVote = id == options.DependentGroup && Default!.Membership.IsVoter(Self);
        return view.Removed is not null ? null
            : members.Find(Self) is not { } own ? $"The node has not joined {id} yet."
            : !formation.Admits(members) ? formation.Explain(id)
            : predecessors.IsPendingIn(members) ? $"The node is replacing a former member in {id}."
            : own.Role == MemberRole.Joining || (mustVote && !own.IsVoter) ? $"The node is not a voter of {id} yet."
            : !HasCaughtUp(group) || members.IsJoint || view.Applied < view.MembershipIndex
                ? $"The node has not caught up in {id} since it started."
            : addresses.IsOutdatedIn(group) ? $"The node has not recorded its new address in {id} yet."
            : DescribeVoterCheck(group);
    }

    private bool HasCaughtUp(GroupActor group)
    {
        lock (_gate)
        {
            if (FindGoal(group) is { } goal && group.View.Applied >= goal && group.HasReplayed)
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
