using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Collects the facts about a cluster's health from its nodes.</summary>
internal static class HealthQuery
{
    // How long to wait for the leader's view before also querying the members. A healthy cluster responds much sooner.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromMilliseconds(150);

    /// <summary>Collects the facts of <c>--check</c>, but reports groups that can't be listed as a fact.</summary>
    internal static Task<(ClusterId, MembersView?, LeaderlessView?, MemberHealth)> ExamineAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    ) =>
        ObserveAsync(
            () => PollAsync(run, connection, cancellation),
            view => QueryHealthAsync(run, view, isCheck: true, cancellation)
        );

    internal static Task<(ClusterId Cluster, MembersView? View, LeaderlessView? Seen)> PollAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    ) =>
        PendingQuorum.WaitAsync(
            run,
            () => PollOnceAsync(run, connection, cancellation),
            static found => found.View is { } view && PendingQuorum.IsPending(view),
            cancellation
        );

    /// <summary>Polls the cluster and queries its health. Starts over once if the cluster changes meanwhile.</summary>
    internal static async Task<(ClusterId, MembersView?, LeaderlessView?, MemberHealth)> ObserveAsync(
        Func<Task<(ClusterId Cluster, MembersView? View, LeaderlessView? Seen)>> poll,
        Func<MembersView, Task<MemberHealth>> queryHealth
    )
    {
        (ClusterId cluster, MembersView? view, LeaderlessView? seen) = await poll();
        MemberHealth vitals = view is null ? MemberHealth.None : await queryHealth(view);
        if (view is not null && vitals.MayBeOutdated && await poll() is var next && HasChanged(view, next.View))
        {
            (cluster, view, seen) = next;
            vitals = view is null ? MemberHealth.None : await queryHealth(view);
        }

        return (cluster, view, seen, vitals);
    }

    internal static async Task<MemberHealth> QueryHealthAsync(
        Invocation run,
        MembersView view,
        bool isCheck,
        CancellationToken cancellation,
        TimeSpan? lagTimeout = null,
        bool requiresGroups = false
    )
    {
        // A server votes, and graft bootstrap returns, shortly before the server can report its health.
        MemberHealth vitals = await PendingQuorum.WaitAsync(
            run,
            () => HealthReports.QueryAsync(run, view, cancellation, isThorough: isCheck, lagTimeout),
            found =>
                isCheck
                && !found.IsIncomplete
                && view.Members.Any(each => each.Member.IsVoter && EvidenceRules.IsStarting(found.Find(each.Node))),
            cancellation
        );

        // A plain status doesn't wait for machines that are down.
        vitals = isCheck ? await HealthReports.AddDivergedAsync(run, view, vitals, cancellation) : vitals;

        // Listing the groups requires a quorum. Report the outage instead of waiting for the list.
        // With a silent member, the view is outdated, and the caller starts over.
        if (!vitals.HasQuorum(view) || vitals.Silent.Count > 0)
        {
            return vitals with { IsLagUnknown = vitals.HasQuorum(view) };
        }

        if (!isCheck && vitals.All.Any(row => vitals.Find(row.Node)!.HasActivity))
        {
            vitals = vitals with { Activity = await ActivityCalls.ListAsync(run, cancellation) };
        }

        // A halted node can't list the groups. Report the halt, instead of a cluster that can't be reached.
        requiresGroups &= !vitals.All.Any(static row => row.Vitals.IsHalted);
        vitals = await AddGroupsAsync(run, view, vitals, isCheck, requiresGroups, cancellation);
        TimeSpan? limit = isCheck ? null : lagTimeout ?? MembersView.CatchUpTimeout;
        vitals = await ReplicationProgress.AddPagesAsync(run, view, vitals, cancellation, limit);

        // A check reports this as an application that is down.
        if (!isCheck && vitals is { Program.Active: null, Pages: null })
        {
            vitals = vitals with { IsLagUnknown = true };
        }

        return await ReplicationProgress.AddLaggingAsync(run, view, vitals, cancellation, limit);
    }

    private static async Task<MemberHealth> AddGroupsAsync(
        Invocation run,
        MembersView view,
        MemberHealth vitals,
        bool isCheck,
        bool requiresGroups,
        CancellationToken cancellation
    )
    {
        try
        {
            OtherGroups? groups = await OtherGroups.TryQueryAsync(run, view, cancellation);

            // A check must not pass without the list of groups. With a missing report, it fails anyway.
            if (groups is null && isCheck && vitals.Unreported.Count == 0)
            {
                groups = await OtherGroups.QueryAsync(run, view, cancellation);
            }

            if (groups is { IsListed: true })
            {
                groups = groups with { FindName = await GroupLabels.TryQueryAsync(run, groups.Ids, cancellation) };
            }

            return groups is null
                ? vitals with
                {
                    WhyGroupsUnknown = OtherGroups.NotListed,
                }
                : vitals with
                {
                    Groups = groups,
                };
        }
        catch (FailureException refused) when (!requiresGroups && refused.Failure.Code != FailureCode.Interrupted)
        {
            return vitals with
            {
                WhyGroupsUnknown = string.Join(": ", refused.Failure.Facts.Prepend(refused.Failure.Message)),
            };
        }
    }

    // Prefers the leader's view. Without a quorum, no leader can be elected, so the members' own views must be shown
    // within a second. With an explicit timeout, waits for a leader instead.
    private static async Task<(ClusterId Cluster, MembersView? View, LeaderlessView? Seen)> PollOnceAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        Task<MembersQuery?> leaderQuery = MembersQuery.QueryAsync(run, cancellation);
        bool isSlow =
            await Task.WhenAny(leaderQuery, Task.Delay(LeaderTimeout, run.Terminal.Time, cancellation)) != leaderQuery;
        LeaderlessQuery? localViews =
            (isSlow || await leaderQuery is null) && run.OutageTimeout < run.Timeout
                ? await LeaderlessQuery.QueryAsync(run, cancellation)
                : null;
        if (await leaderQuery is { } found)
        {
            return (found.Cluster, found.View, null);
        }

        if (localViews is { View.HearsLeader: false } && ClusterHealth.Of(localViews.View).Fails(QuorumRules.NoQuorum))
        {
            return (localViews.Cluster, null, ThrowIfTooOld(run, localViews.View));
        }

        try
        {
            MembersView view = await connection.ListMembersAsync(cancellation);
            return (connection.Client.Cluster, view, null);
        }
        catch (FailureException leaderless) when (leaderless is { Failure.Code: FailureCode.NoQuorum, Seen: not null })
        {
            return (connection.Client.Cluster, null, ThrowIfTooOld(run, leaderless.Seen));
        }
    }

    // A node that was upgraded alone has no leader, but its old peers are running, and may well have a quorum.
    private static LeaderlessView ThrowIfTooOld(Invocation run, LeaderlessView seen) =>
        seen.Missing.FirstOrDefault(static row => row.Refusal is not null)?.Refusal is { } old
            ? throw new FailureException(FailureMap.Of(old, CallKind.Read, run.Seeds, run.Timeout, null)!)
            : seen;

    private static bool HasChanged(MembersView before, MembersView? after) =>
        after is null
        || after.Term != before.Term
        || !after
            .Members.Where(after.IsUp)
            .Select(static member => member.Node)
            .SequenceEqual(before.Members.Where(before.IsUp).Select(static member => member.Node));
}
