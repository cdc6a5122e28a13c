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
    NewPeerMarker newPeer,
    StartupGroups groups,
    Func<GroupActor, GraftGroup> handle,
    CancellationToken stopping
)
{
    private const int ConcurrentGroupsMax = 32;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LastStepsPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LastStepsTimeout = TimeSpan.FromSeconds(2);

    // The default group's latest configuration, and the time by which its members should have started their groups.
    private (LogIndex Index, Instant At) _settled = (LogIndex.Zero, Instant.Never);

    internal required StartupReadiness Readiness { get; init; }

    internal FormationGate Formation => formation;

    internal Predecessors Predecessors => predecessors;

    internal StartupGroups Groups => groups;

    private ListedNodes Listed { get; } = new(runtime.Disk, options);

    /// <summary>Creates a node's steps and the parts of its readiness. Call before the groups start.</summary>
    internal static StartupSteps Of(
        NodeRuntime runtime,
        NodeNetwork network,
        NodeOptions options,
        NodeAddresses addresses,
        Func<GroupActor, GraftGroup> handle,
        Func<TimeSpan, Task<MemberReport[]>> askPeers,
        bool isNewNode,
        CancellationToken stopping
    )
    {
        Endpoint endpoint = network.Endpoint;
        var formation = new FormationGate(runtime.Disk);
        var predecessors = new Predecessors(runtime, runtime.Disk, options, addresses);
        var newPeer = new NewPeerMarker(runtime.Disk);
        var groups = new StartupGroups(runtime, endpoint, options, predecessors, newPeer.Exists);
        var listed = new ListedMembers(
            runtime,
            node => node == runtime.Identity.Node ? addresses.Own : network.AddressOf(node),
            options.PeerList,
            askPeers
        );
        var origin = new PeerOrigin(runtime, options, listed);
        var promotion = new Promotion(runtime, options, groups, predecessors, origin, newPeer.Exists, group =>
            TryListAsync(group, handle(group).Roster, stopping)
        );
        runtime.Callbacks.DeclinesPromotion = promotion.Declines;
        return new StartupSteps(runtime, endpoint, options, formation, predecessors, newPeer, groups, handle, stopping)
        {
            Readiness = new(runtime, options, addresses, formation, predecessors, groups, isNewNode)
            {
                Promotion = promotion,
                Origin = origin,
                Declared = new DeclaredGroups(runtime, endpoint, options),
                ScaleDown = new ScaleDownGate(runtime, endpoint, options.PeerList, askPeers),
            },
        };
    }

    /// <summary>Adds the facts about a new cluster or a starting node to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals)
    {
        vitals = formation.IsForming ? FormationRules.VotersMin.Set(vitals, formation.VotersMin) : vitals;
        vitals = FormationRules.Listed.Set(vitals, Listed.Awaited);
        vitals = GroupRules.Replaced.Set(vitals, predecessors.Nodes is [_, ..] nodes ? string.Join(',', nodes) : null);
        vitals = ScalingRules.SilentVoter.Set(vitals, Readiness.Promotion.SilentVoter?.ToString());
        return Readiness.ScaleDown.Describe(Readiness.Declared.Describe(vitals), Readiness.Pending is null);
    }

    /// <param name="queryGroups">Asks other members for the list of groups. Returns null if none responds.</param>
    internal async Task RunAsync(Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> queryGroups)
    {
        while (runtime.Find(GraftNode.DefaultGroup) is { } first)
        {
            try
            {
                if (formation.IsForming && (groups.List().All(HasFormed) || await RestLackHostsAsync(first)))
                {
                    formation.Open();
                }

                Listed.Update(first.View.Membership);
                if (Readiness.Pending is null && !IsReplacementUnfinished())
                {
                    predecessors.End();
                    newPeer.Delete();
                    if (!formation.IsForming && Listed.Awaited is null && !Readiness.IsOtherwiseReady)
                    {
                        return;
                    }
                }

                await Readiness.Origin.RecordAsync(isRetry: false, stopping);
                if (groups.NeedsList && IsMember(first) && await queryGroups(first, stopping) is { } existing)
                {
                    await JoinAsWitnessAsync(first, existing);
                }

                await Readiness.Promotion.AdvanceAsync();
                foreach (GroupId[] batch in groups.List().Chunk(ConcurrentGroupsMax))
                {
                    await ContextTasks.WhenAllAsync(batch.Select(AdvanceAsync));
                }

                await RecordContractsAsync();
                if (Readiness.IsOtherwiseReady)
                {
                    await Readiness.ScaleDown.CheckAsync();
                }
            }
            catch (DiskException failure)
            {
                runtime.Events?.Noted(first.Id, $"The node can't record its startup; retrying. {failure.Message}");
            }

            await Task.Delay(Pause, runtime.Clock.Time, stopping);
        }
    }

    /// <summary>Records this node's command contract in the groups that have another one for it, or none.</summary>
    internal async Task RecordContractsAsync()
    {
        GroupActor[] due = Array.FindAll(runtime.AllGroups(), static group =>
            group.HasReplayed && group.Contracts.IsDue(group.View, group.Processed)
        );
        foreach (GroupActor[] batch in due.Chunk(ConcurrentGroupsMax))
        {
            await ContextTasks.WhenAllAsync(batch.Select(group => group.Contracts.RecordAsync(stopping)));
        }
    }

    /// <summary>Waits briefly, so that a node that has joined a healthy cluster is ready when it starts.</summary>
    internal async Task WaitForLastStepsAsync(CancellationToken cancellationToken)
    {
        // Declared groups are created only after the start.
        Instant deadline = runtime.Clock.Now + LastStepsTimeout;
        while (
            newPeer.Exists
            && Readiness is { Promotion.Pending: null, Declared.Pending: null }
            && runtime.Clock.Now < deadline
        )
        {
            await Task.Delay(LastStepsPause, runtime.Clock.Time, cancellationToken);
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

    // Readiness doesn't wait for a group that is out of service, which may still have a predecessor when it resumes.
    private bool IsReplacementUnfinished() =>
        predecessors.IsReplacing
        && groups
            .List()
            .Any(id =>
                runtime.Find(id)?.View is { Removed: null, Membership: var members }
                && (!members.Contains(runtime.Identity.Node) || predecessors.IsPendingIn(members))
            );

    // Whether the default group's members have had the time to start and join the other groups.
    private bool HasSettled(GroupView first)
    {
        if (_settled.Index != first.MembershipIndex)
        {
            _settled = (first.MembershipIndex, runtime.Clock.Now + NetworkEvent.StartupGrace);
        }

        return runtime.Clock.Now >= _settled.At;
    }

    // A group that is created after this entry of the default group starts with enough voters.
    private bool HasFormed(GroupId id) =>
        runtime.Find(id) is { HasReplayed: true, View: var view }
        && formation.Admits(view.Membership)
        && view.IsMembershipApplied;

    // Whether every group that has not formed is hosted by too few nodes to ever form. A silent node counts as a host.
    private async Task<bool> RestLackHostsAsync(GroupActor first)
    {
        GroupView view = first.View;
        if (!HasSettled(view) || !HasFormed(first.Id))
        {
            return false;
        }

        NodeId[] voters = view.Membership.IncomingVoters.ToArray();
        foreach (GroupId id in groups.List().Where(each => !HasFormed(each)).ToArray())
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

    private bool IsMember(GroupActor group) =>
        group.View is { Leader: not null } view
        && view.Membership.Contains(runtime.Identity.Node)
        && view.IsMembershipCommitted;

    private async Task JoinAsWitnessAsync(GroupActor first, IReadOnlyCollection<GroupId> existing)
    {
        List<GroupId> wanted = [];
        bool isComplete = true;
        foreach (GroupId id in existing)
        {
            switch (await ShouldWitnessAsync(first, id))
            {
                case null:
                    isComplete = false;
                    break;
                case true:
                    runtime.RequestJoin(id);
                    wanted.Add(id);
                    break;
            }
        }

        if (isComplete)
        {
            groups.RecordWitnessed([.. wanted]);
        }
    }

    // A witness keeps its own groups, and its predecessor's. A new witness among Peers also joins every group that can
    // accept it. Returns null if that isn't known yet.
    private async Task<bool?> ShouldWitnessAsync(GroupActor first, GroupId id)
    {
        NodeId self = runtime.Identity.Node;
        if (options.Groups.Contains(id) || runtime.Find(id)?.View.Membership.Contains(self) == true)
        {
            return true;
        }

        Member[] cluster = first.View.Membership.Members.ToArray();
        foreach (Member member in cluster.Where(static each => !each.IsWitness))
        {
            if (await endpoint.TryDescribeAsync(member.Id, id, stopping) is { Membership.Members.IsEmpty: false } info)
            {
                return predecessors.AreIn(info.Membership) || info.Membership.Contains(self) ? true
                    : !newPeer.Exists || options.Peers.Count == 0 ? false
                    : AcceptsWitness(info.Membership.Members.ToArray(), cluster) ? true
                    : HasSettled(first.View) ? false
                    : null;
            }
        }

        return null;
    }

    // Witnesses must never form a quorum by themselves. Of two that join at once, the lower ID gets the last place.
    private bool AcceptsWitness(Member[] group, Member[] cluster) =>
        group
            .UnionBy(cluster.Where(each => each.Id.Value < runtime.Identity.Node.Value), static each => each.Id)
            .Count(static each => each.IsWitness)
        < group.Count(static each => each is { IsWitness: false, Role: MemberRole.Voter or MemberRole.Joining });

    private async Task AdvanceAsync(GroupId id)
    {
        // Until the default group's log is replayed, a configured group may turn out to be deleted.
        if (runtime.Find(id) is null && !runtime.Find(GraftNode.DefaultGroup)!.HasReplayed)
        {
            return;
        }

        if (runtime.FindOrCreate(id) is not { } group)
        {
            groups.RecordUnhosted(id);
            return;
        }

        Membership local = group.View.Membership;
        if (local.Members.IsEmpty && await groups.IsOutOfServiceAsync(id, stopping))
        {
            return;
        }

        bool isReplacing = local.Contains(runtime.Identity.Node) && predecessors.IsPendingIn(local);

        // A node may wait for its promotion for days, and the other groups need no polling meanwhile.
        bool needsView =
            (isReplacing || Readiness.NeedsGoal(group))
            && (Readiness.Promotion.SilentVoter is null || predecessors.AreIn(local));
        if (!needsView || await TryListAsync(group, handle(group).Roster, stopping) is not { } view)
        {
            return;
        }

        Readiness.RecordLeaderView(id, view);
        bool isFit = Readiness.Promotion.FindObstacle(group) is null;
        if (
            isReplacing
            && view.Membership.Contains(runtime.Identity.Node)
            && predecessors.NextChange(id, view, isFit, mayAddVote: !Readiness.Promotion.Declines(id)) is { } change
        )
        {
            try
            {
                await handle(group)
                    .Roster.ChangeWithoutAuditAsync(new(change, view.Index), MemberQueries.Timeout, stopping);
            }
            catch (GraftException)
            {
                // The next round starts again from the leader's view.
            }
        }
    }

    private static async Task<MembersView?> TryListAsync(
        GroupActor group,
        Roster roster,
        CancellationToken cancellationToken
    )
    {
        if (group.View is not { Leader: not null, Removed: null })
        {
            return null;
        }

        try
        {
            return await roster.ListAsync(MemberQueries.Timeout, cancellationToken);
        }
        catch (GraftException)
        {
            return null;
        }
    }
}
