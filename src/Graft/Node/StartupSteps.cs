using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The background work until a starting node is ready: queries the groups' leaders, replaces the node's predecessors,
/// and detects when a new cluster has formed.
/// </summary>
internal sealed class StartupSteps(
    NodeRuntime runtime,
    Endpoint endpoint,
    NodeOptions options,
    FormationGate formation,
    Predecessors predecessors,
    VoterCheckMarker voterCheck,
    Func<GroupActor, GraftGroup> handle,
    bool isNewNode,
    CancellationToken stopping
)
{
    private const int ConcurrentGroupsMax = 32;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // The default group's latest configuration, and the time by which its members should have started their groups.
    private (LogIndex Index, Instant At) _settled = (LogIndex.Zero, Instant.Never);

    internal StartupReadiness Readiness { get; } =
        new(runtime, options, formation, predecessors, voterCheck, isNewNode);

    internal FormationGate Formation => formation;

    internal required ListedNodes Listed { private get; init; }

    /// <summary>Adds the facts about a new cluster to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals) =>
        FormationRules.Listed.Set(
            formation.IsForming ? FormationRules.VotersMin.Set(vitals, formation.VotersMin) : vitals,
            Listed.Awaited
        );

    /// <param name="queryGroups">Asks other members for the list of groups. Returns null if none responds.</param>
    internal async Task RunAsync(Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> queryGroups)
    {
        while (runtime.Find(GraftNode.DefaultGroup) is { } first)
        {
            try
            {
                if (formation.IsForming && (Readiness.ListGroups().All(HasFormed) || await RestLackHostsAsync(first)))
                {
                    formation.Open();
                }

                Listed.Update(first.View.Membership);
                if (Readiness.Pending is null)
                {
                    predecessors.End();
                    voterCheck.Delete();
                    if (!formation.IsForming && Listed.Awaited is null)
                    {
                        return;
                    }
                }
                else if (!predecessors.IsReplacing && Readiness.NeedsVoterCheck)
                {
                    voterCheck.Create();
                }

                if (Readiness.NeedsGroupList && IsVoter(first) && await queryGroups(first, stopping) is { } groups)
                {
                    await JoinAsWitnessAsync(first, groups);
                }

                foreach (GroupId[] batch in Readiness.ListGroups().Chunk(ConcurrentGroupsMax))
                {
                    await ContextTasks.WhenAllAsync(batch.Select(AdvanceAsync));
                }
            }
            catch (DiskException failure)
            {
                runtime.Events?.Noted(first.Id, $"The node can't record its startup; retrying. {failure.Message}");
            }

            await Task.Delay(Pause, runtime.Clock.Time, stopping);
        }
    }

    /// <summary>Waits until a cluster that this node has bootstrapped accepts writes, or can no longer form.</summary>
    internal async Task WaitForFormationAsync(CancellationToken cancellationToken)
    {
        Instant warnAt = runtime.Clock.Now + NetworkEvent.StartupGrace;
        while (
            formation.IsForming
            && runtime.Find(GraftNode.DefaultGroup) is { IsStopped: false } first
            && Array.TrueForAll(runtime.AllGroups(), static group => group.View.Halted is null)
        )
        {
            if (runtime.Clock.Now >= warnAt && Readiness.Pending is { } reason)
            {
                runtime.Events?.Noted(first.Id, reason);
                warnAt = Instant.Never;
            }

            await Task.Delay(Pause, runtime.Clock.Time, cancellationToken);
        }
    }

    // A group that is created after this entry of the default group starts with enough voters.
    private bool HasFormed(GroupId id) =>
        runtime.Find(id) is { HasReplayed: true, View: var view }
        && formation.Admits(view.Membership)
        && view.Applied >= view.MembershipIndex;

    // Whether every group that has not formed is hosted by too few nodes to ever form. A silent node counts as a host.
    private async Task<bool> RestLackHostsAsync(GroupActor first)
    {
        GroupView view = first.View;
        if (_settled.Index != view.MembershipIndex)
        {
            _settled = (view.MembershipIndex, runtime.Clock.Now + NetworkEvent.StartupGrace);
        }

        if (!HasFormed(first.Id) || runtime.Clock.Now < _settled.At)
        {
            return false;
        }

        NodeId[] voters = view.Membership.IncomingVoters.ToArray();
        foreach (GroupId id in Readiness.ListGroups().Where(each => !HasFormed(each)).ToArray())
        {
            int absent = 0;
            foreach (NodeId voter in voters.Where(each => each != runtime.Identity.Node))
            {
                absent += await endpoint.TryCheckHostsAsync(voter, id, stopping) is false ? 1 : 0;
            }

            if (formation.CanFormWithout(absent))
            {
                return false;
            }
        }

        return true;
    }

    private bool IsVoter(GroupActor group) =>
        group.View is { Leader: not null } view && view.Membership.IsVoter(runtime.Identity.Node);

    // A new witness among Peers joins every group. Any other witness keeps its own groups, or its predecessor's.
    private async Task JoinAsWitnessAsync(GroupActor first, IReadOnlyCollection<GroupId> groups)
    {
        List<GroupId> wanted = [];
        foreach (GroupId id in groups)
        {
            bool isMember = runtime.Find(id)?.View.Membership.Contains(runtime.Identity.Node) == true;
            bool isWanted = options.Peers.Count > 0 && (isNewNode || predecessors.IsReplacing || isMember);
            switch (isWanted ? true : await HasPredecessorAsync(first, id))
            {
                case null:
                    return;
                case true:
                    runtime.RequestJoin(id);
                    wanted.Add(id);
                    break;
            }
        }

        Readiness.RecordWitnessed([.. wanted]);
    }

    // Returns null if no member can tell.
    private async Task<bool?> HasPredecessorAsync(GroupActor first, GroupId id)
    {
        foreach (Member member in first.View.Membership.Members.ToArray().Where(static each => !each.IsWitness))
        {
            if (await endpoint.TryDescribeAsync(member.Id, id, stopping) is { Membership.Members.IsEmpty: false } info)
            {
                return predecessors.AreIn(info.Membership) || info.Membership.Contains(runtime.Identity.Node);
            }
        }

        return null;
    }

    private async Task AdvanceAsync(GroupId id)
    {
        // Until the default group's log is replayed, a configured group may turn out to be deleted.
        if (runtime.Find(id) is null && !runtime.Find(GraftNode.DefaultGroup)!.HasReplayed)
        {
            return;
        }

        if (runtime.FindOrCreate(id) is not { } group)
        {
            Readiness.RecordUnhosted(id);
            return;
        }

        GroupView local = group.View;
        bool isReplacing =
            local.Membership.Contains(runtime.Identity.Node) && predecessors.IsPendingIn(local.Membership);
        bool needsView = Readiness.NeedsGoal(group) || (id == GraftNode.DefaultGroup && Readiness.NeedsVoterCheck);
        if (local is not { Leader: not null, Removed: null } || !(isReplacing || needsView))
        {
            return;
        }

        try
        {
            Roster roster = handle(group).Roster;
            MembersView view = await roster.ListAsync(MemberQueries.Timeout, stopping);
            Readiness.RecordLeaderView(id, view);
            if (
                isReplacing
                && view.Membership.Contains(runtime.Identity.Node)
                && predecessors.NextChange(view) is { } change
            )
            {
                await roster.ChangeAsync(new MembersRequest(change, view.Index), MemberQueries.Timeout, stopping);
            }
        }
        catch (GraftException)
        {
            // The next round starts again from the leader's view.
        }
    }
}
