using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Decides when a new node accepts its vote: only once nothing else keeps it from being ready, so that deleting an
/// unready node never costs a voter (docs/internals/node.md, R14). Thread-safe.
/// </summary>
internal sealed class Promotion(
    NodeRuntime runtime,
    NodeOptions options,
    StartupGroups groups,
    Predecessors predecessors,
    PeerOrigin origin,
    bool isNewPeer,
    Func<GroupActor, Task<MembersView?>> queryLeader
)
{
    // How long a start waits for a promotion that only the other groups delay.
    private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(10);

    // Only a removal resets this: the first group's promotion makes the node look behind in that group for a moment.
    private volatile bool _isAccepted = !isNewPeer || options.JoinAs == MemberKind.Learner;
    private volatile MemberView? _silent;
    private volatile Awaited? _awaitedSince;
    private volatile GroupView? _removal;
    private Instant _startEndsAt = Instant.Never;

    /// <summary>Why the node declines its vote, or null if it doesn't.</summary>
    internal string? Pending =>
        _isAccepted ? null
        : FindObstacle() is { } obstacle ? obstacle
        : _silent is { } silent
            ? $"This node is new, and is waiting for the voter {silent.Node} at {silent.Address} to respond. Start "
                + $"that member, check its disk, or remove it if it is lost: graft member remove {silent.Node}"
        : "The node is checking that all voters respond.";

    /// <summary>The unresponsive voter for which the node is waiting, if any.</summary>
    internal NodeId? SilentVoter => _isAccepted ? null : _silent?.Node;

    private NodeId Self => runtime.Identity.Node;

    /// <summary>
    /// Makes a removed node that uses <c>Peers</c> earn its vote like a new node, if it is added again. Call only
    /// before the node is first ready.
    /// </summary>
    /// <returns>Why the node is still outside the cluster, or null if it isn't.</returns>
    internal string? CheckRemoval()
    {
        if (options.Peers.Count == 0 || runtime.Find(GraftNode.DefaultGroup)?.View is not { Removed: not null } view)
        {
            return FindUnfinishedReturn();
        }

        _removal = view;
        _isAccepted = options.JoinAs == MemberKind.Learner;
        return $"The node was removed from the cluster. {UnlistedMembers.AdviseRemoved(options)}";
    }

    /// <summary>Whether the node must not become an additional voter of a group yet.</summary>
    internal bool Declines(GroupId id) =>
        !Planted.PromotedBeforeReady
        && (!_isAccepted || runtime.Find(id) is not { } group || runtime.Fitness.WhyNotPromote(group) is not null);

    /// <summary>Returns why the node's own state in a group is unfit for a vote, or null if it is fit.</summary>
    internal string? FindObstacle(GroupActor group) =>
        runtime.Fitness.WhyNotPromote(group) is { } reason ? $"The node can't become a voter of {group.Id}: {reason}."
        : group.View is var view && !view.IsMembershipApplied && !runtime.Fitness.IsOutOfService(group)
            ? $"The node has not caught up in {group.Id} since it started."
        : null;

    /// <summary>Accepts the vote if the node has caught up in every group and the voters respond.</summary>
    internal async Task AdvanceAsync()
    {
        if (!_isAccepted && FindObstacle() is null && await CheckVotersAsync())
        {
            _isAccepted = true;
            foreach (GroupActor group in runtime.AllGroups().Where(each => IsJoining(each.View.Membership)))
            {
                group.ReportState();
            }
        }
    }

    /// <summary>Whether the node's start need not wait for a group any longer. Calls must not overlap.</summary>
    /// <remarks>A node that may stay without a vote must still start, so that it can report the reason.</remarks>
    internal bool MayCompleteStart(GroupActor group)
    {
        GroupView view = group.View;
        bool hasRole =
            view.Membership is { IsJoint: false } members
            && view.IsMembershipCommitted
            && !IsJoining(members)
            && !predecessors.AwaitsPromotion(members);
        if (hasRole || SilentVoter is not null || view.Halted is not null)
        {
            return true;
        }

        if (
            (_isAccepted && group.Id == GraftNode.DefaultGroup)
            || predecessors.AreIn(view.Membership)
            || !view.IsMembershipApplied
        )
        {
            return false;
        }

        _startEndsAt = Instant.Earlier(_startEndsAt, runtime.Clock.Now + StartGrace);
        return runtime.Clock.Now >= _startEndsAt;
    }

    private bool IsJoining(Membership members) => members.Find(Self) is { Role: MemberRole.Joining };

    // Until a group's leader has added the node again, the node's log may contain a configuration in which it votes.
    private string? FindUnfinishedReturn()
    {
        if (options.Peers.Count == 0 || runtime.Find(GraftNode.DefaultGroup) is not { View: var view } first)
        {
            return null;
        }

        bool isAdded = _removal is null || (view.Removed is null && view.MembershipIndex > _removal.Removed);

        // A witness can't read the pending edits.
        bool isAdding = view.IsWitness
            ? _removal is not null
            : Array.Exists(first.PendingEdits, edit => edit.Node == Self && edit.IsAddition);
        return !isAdded || (isAdding && Array.Exists(runtime.AllGroups(), IsOutside))
            ? "The node is rejoining the cluster."
            : null;

        bool IsOutside(GroupActor group) => group.View.Leader is null && !runtime.Fitness.IsOutOfService(group);
    }

    private string? FindObstacle() =>
        FindUnfinishedReturn()
        ?? groups.FindObstacle(group =>
            FindObstacle(group)
            ?? (
                predecessors.AreIn(group.View.Membership)
                    ? $"The node is replacing a former member in {group.Id}."
                    : null
            )
        )
        ?? origin.Pending;

    // A silent voter may be a predecessor that this node can't identify. The default group shows whether a member is
    // alive, so the other groups matter only for the voters that it no longer has.
    private async Task<bool> CheckVotersAsync()
    {
        GroupActor first = runtime.Find(GraftNode.DefaultGroup)!;
        Membership cluster = first.View.Membership;
        bool isAdditional = cluster.Find(Self) switch
        {
            { Role: MemberRole.Learner } => predecessors.AwaitsPromotion(cluster),

            // The node has passed this check before a restart, or an operator has promoted it.
            { IsVoter: true } when !predecessors.IsReplacing => false,
            _ => !predecessors.HasReplacedVoterIn(cluster) || cluster.Members.Length > ListedNodes.CountOf(options),
        };
        foreach (GroupActor group in runtime.AllGroups().OrderBy(each => each != first))
        {
            NodeId[] voters = Array.FindAll(group.View.Membership.IncomingVoters.ToArray(), voter =>
                group == first ? isAdditional : !cluster.Contains(voter)
            );
            if (voters.Length == 0 || group.View.Removed is not null || runtime.Fitness.IsOutOfService(group))
            {
                continue;
            }

            if (await queryLeader(group) is not { IsChanging: false } view)
            {
                return false;
            }

            // A voter that has stored the current configuration has run since this node joined.
            MemberView[] awaited =
            [
                .. voters
                    .Select(view.Find)
                    .OfType<MemberView>()
                    .Where(each => !view.IsUp(each) || each.Match < view.Index),
            ];
            if (awaited.Length > 0)
            {
                RecordSilent(
                    group,
                    Array.Find(awaited, static each => !each.IsReachable) ?? (IsOverdue(view) ? awaited[0] : null)
                );
                return false;
            }
        }

        return true;
    }

    // A voter with a full or hung disk responds, but doesn't store the configuration.
    private bool IsOverdue(MembersView view)
    {
        if (_awaitedSince is { } since && since.Index == view.Index)
        {
            return runtime.Clock.Now - since.At >= StartGrace;
        }

        _awaitedSince = new Awaited(view.Index, runtime.Clock.Now);
        return false;
    }

    private void RecordSilent(GroupActor group, MemberView? silent)
    {
        NodeId? before = _silent?.Node;
        _silent = silent;
        if (silent is not null && silent.Node != before && Pending is { } reason)
        {
            runtime.Events?.Noted(group.Id, reason);
        }
    }

    private sealed record Awaited(LogIndex Index, Instant At);
}
