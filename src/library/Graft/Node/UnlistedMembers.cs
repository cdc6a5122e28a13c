using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// On the default group's leader, removes the members that a scale-down has left behind, and adds them again once the
/// voters list them again (docs/internals/node.md, R15 and R16).
/// </summary>
internal sealed class UnlistedMembers(
    NodeRuntime runtime,
    ClusterMembership membership,
    GroupJoins joins,
    PeerList? own,
    Func<TimeSpan, Task<MemberReport[]>> askPeers,
    CancellationToken stopping
)
{
    // The address book is bounded, and most removed nodes never return.
    private const int RemovalsKept = 64;

    private readonly PauseWatch _pauses = new(runtime.Clock);

    /// <summary>Completes when the work started by <see cref="Poll"/> has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Says how a removed node can become a member again. The node doesn't know who removed it.</summary>
    internal static string AdviseRemoved(NodeOptions options) =>
        (
            options.PeerList is { Addresses.Count: > 0 }
                ? "If a leader on Graft 0.6.0 or later removed the node after a scale-down, it rejoins automatically "
                    + "once the Peers option of every voter lists it. Otherwise it stays out. "
                : ""
        )
        + $"To add the node again with its data, run 'graft member add {options.Advertised?.ToString() ?? "ADDRESS"}'. "
        + "To add it as a new member, stop it, delete its data directory, and start it "
        + (options.Peers.Count > 0 ? "again." : "with the Join option.");

    /// <summary>Runs until the node stops, unless the node has no list and so removes no member.</summary>
    internal Task WatchPausesAsync() =>
        own is { Addresses.Count: > 0 } ? _pauses.RunAsync(stopping) : Task.CompletedTask;

    /// <summary>
    /// Starts a round, unless one is in progress. Queries other nodes only about a lost member, or a listed address
    /// that no member has.
    /// </summary>
    internal void Poll()
    {
        // The rows about a membership change precede it in the log.
        if (
            Round.IsCompleted
            && runtime.Find(GraftNode.DefaultGroup) is { View: { Role: Role.Leader } view } first
            && view.IsMembershipApplied
            && first.PeerNodes.Length + first.Listings.Length > 0
        )
        {
            Round = runtime.RunUntilStopAsync(() => RunRoundAsync(first));
        }
    }

    private async Task RunRoundAsync(GroupActor first)
    {
        try
        {
            foreach (NodeId key in ListObsoleteRows(first))
            {
                await LeaderRequests.AnnounceAsync(first, key, "", MemberQueries.Timeout);
            }

            if (own is not null && first.View.Membership.Members.Length > own.Expected)
            {
                MembersView view = await first.ListMembersAsync();
                await RemoveAsync(first, view, await FindAsync(first, view, own));
            }

            if (own is not null && Array.Exists(first.Listings, static row => row.IsRemoval))
            {
                await AddReturnedAsync(first, await first.ListMembersAsync(), own);
            }
        }
        catch (GraftException)
        {
            // The next round starts again from the leader's view.
        }
    }

    private static NodeId[] ListObsoleteRows(GroupActor first)
    {
        // Read the rows first, so that they aren't newer than the members.
        (NodeId[] peers, ListingRow[] rows) = (first.PeerNodes, first.Listings);
        Membership members = first.View.Membership;
        ListingRow[] removals =
        [
            .. rows.Where(row => MayRejoin(rows, row) && !members.Contains(row.Node))
                .OrderBy(static row => row.RemovedAfter)
                .TakeLast(RemovalsKept),
        ];
        return members.IsJoint
            ? []
            :
            [
                .. peers.Where(each => !members.Contains(each)).Select(PeerRow.KeyOf),
                .. rows.Where(row => !IsNeeded(row)).Select(static row => row.Key),
            ];

        bool IsNeeded(ListingRow row) =>
            Array.Exists(removals, each => each.Node == row.Node) || (!row.IsRemoval && members.Contains(row.Node));
    }

    // Every other removal erases the row that the lists named the node, so the order of two racing removals is
    // irrelevant.
    private static bool MayRejoin(ListingRow[] rows, ListingRow row) =>
        row.IsRemoval && rows.Contains(new ListingRow(row.Node));

    private async Task<MemberView[]> FindAsync(GroupActor first, MembersView view, PeerList list)
    {
        MemberView[] unlisted =
        [
            .. view.Members.Where(each =>
                each.Member.Role != MemberRole.Learner
                && first.PeerNodes.Contains(each.Node)
                && (first.Listings.Contains(new ListingRow(each.Node)) || Planted.NeverListedRemoved)
                && IsLost(each)
                && list.Omits(each, view)
            ),
        ];
        if (unlisted.Length == 0 || view.IsChanging)
        {
            return [];
        }

        MemberReport[] reports = await askPeers(MemberQueries.Timeout);
        foreach (MemberReport report in reports)
        {
            // A voter that may only be restarting counts as live, and its list is unknown.
            if (view.Find(report.Node) is { } member && (report.Known is not null || !IsLost(member)))
            {
                unlisted = Array.FindAll(unlisted, each =>
                    each.Node != member.Node
                    && (!member.Member.IsVoter || PeerList.Of(report.Vitals)?.Omits(each, view) == true)
                );
            }
        }

        return unlisted;
    }

    private async Task RemoveAsync(GroupActor first, MembersView view, MemberView[] unlisted)
    {
        if (unlisted.Length == 0)
        {
            return;
        }

        var request = new MembersRequest(
            unlisted.Aggregate(MembershipChange.None, static (all, each) => all.Remove(each.Node)),
            view.Index
        );
        runtime.Events?.Noted(
            GraftNode.DefaultGroup,
            "Removing the members that have been silent for a minute, and that no live voter lists in Peers any more: "
                + string.Join(", ", unlisted.Select(static each => $"{each.Node} at {each.Address}"))
        );
        await ChangeAsync(first, request);
    }

    private async Task AddReturnedAsync(GroupActor first, MembersView view, PeerList list)
    {
        foreach (NodeAddress address in view.IsChanging ? [] : list.ListVacant(view))
        {
            if (
                await joins.IdentifyAsync(address) is not { } node
                || view.Membership.Contains(node)
                || !Array.Exists(first.Listings, row => row.Node == node)
                || !Array.TrueForAll(await askPeers(MemberQueries.Timeout), report =>
                    !view.Membership.IsVoter(report.Node) || PeerList.Of(report.Vitals)?.Contains(address) == true
                )
                || Array.Find(first.Listings, row => row.Node == node && MayRejoin(first.Listings, row))
                    is not { IsRemoval: true } removal
            )
            {
                continue;
            }

            // A node that has kept running wouldn't write this row again, which the next scale-down requires.
            await LeaderRequests.AnnounceAsync(first, PeerRow.KeyOf(node), PeerRow.Text, MemberQueries.Timeout);
            runtime.Events?.Noted(
                GraftNode.DefaultGroup,
                $"Adding the member that a scale-down removed, and that every voter lists in Peers again: {node} at "
                    + $"{address}"
            );
            MembershipChange change = removal.IsWitness
                ? MembershipChange.None.AddWitness(node)
                : MembershipChange.None.Add(node);
            await ChangeAsync(first, new MembersRequest(change, view.Index) { Addresses = [(node, address)] });
            return;
        }
    }

    private Task<WriteResult> ChangeAsync(GroupActor first, MembersRequest request) =>
        AuditEvent
            .InProcess(AuditEvent.Describe(GraftNode.DefaultGroup, request))
            .RunAsync(runtime.Events, () => membership.FollowListsAsync(first, request).WaitAsync(stopping));

    // A member couldn't reach this node while this node was paused.
    private bool IsLost(MemberView member) =>
        member.SilentFor >= MembershipSteps.LostAfter && _pauses.Measure() >= MembershipSteps.LostAfter;
}
