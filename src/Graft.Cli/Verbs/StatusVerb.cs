using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft status</c>.</summary>
internal static class StatusVerb
{
    // Moves the cursor to the top left and clears the screen.
    private const string Redraw = "\e[H\e[J";

    // How long to wait for the leader's view before also querying the members. A healthy cluster responds much sooner.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromMilliseconds(150);

    // How long a refresh of --watch waits for voters to catch up.
    private static readonly TimeSpan WatchLagTimeout = TimeSpan.FromSeconds(1);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var check = new Option<bool>("--check")
        {
            Description =
                "Print a one-line summary, and exit with code 8 if there is a problem. The problems are: a voter is "
                + "down or hasn't caught up, a member isn't applying writes, a slow request blocks writes, "
                + "the archive is failing or not yet "
                + "verified, or the application under graft run is unhealthy",
        };
        var watch = new Option<bool>("--watch", "-w")
        {
            Description = "Refresh until Ctrl+C. If the output is piped, print one line per refresh",
        };
        var interval = new Option<string?>("--interval")
        {
            Description = "Refresh interval for --watch (default 1s)",
            HelpName = "time",
        };
        var verb = new GraftVerb("status", "Show cluster health", VerbGroup.Administration)
        {
            Options = { check, watch, interval },
            Examples = ["graft status", "graft status --watch", "graft status --check && echo fine"],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            if (run.Typed.GetValue(watch))
            {
                TimeSpan pause = run.Typed.GetValue(interval) is { } typed
                    ? Invocation.ReadDuration(typed, "--interval")
                    : TimeSpan.FromSeconds(1);
                return await WatchAsync(run, new Connection(run), pause, cancellation);
            }

            bool isCheck = run.Typed.GetValue(check);
            var connection = new Connection(run);
            (ClusterId cluster, MembersView? view, LeaderlessView? seen, MemberHealth vitals) = await ObserveAsync(
                () => PollAsync(run, connection, cancellation),
                found => QueryHealthAsync(run, found, isCheck, cancellation)
            );
            StatusCheck? result =
                !isCheck ? null
                : view is null ? StatusCheck.Of(seen!)
                : StatusCheck.Of(view, vitals);
            await run.Terminal.ShowAsync(
                result is null || run.IsJson ? Render(run, cluster, view, vitals, seen, result) : $"{result.Summary}\n"
            );
            return result is { HasPassed: false } ? (int)FailureCode.Findings
                : view is null || !vitals.HasQuorum(view) ? (int)FailureCode.NoQuorum
                : 0;
        });
    }

    /// <summary>Polls the cluster and queries its health. Starts over once if the cluster changes meanwhile.</summary>
    internal static async Task<(ClusterId, MembersView?, LeaderlessView?, MemberHealth)> ObserveAsync(
        Func<Task<(ClusterId Cluster, MembersView? View, LeaderlessView? Seen)>> poll,
        Func<MembersView, Task<MemberHealth>> queryHealth
    )
    {
        (ClusterId cluster, MembersView? view, LeaderlessView? seen) = await poll();
        MemberHealth vitals = view is null ? MemberHealth.None : await queryHealth(view);
        if (
            view is not null
            && vitals.MayBeOutdated
            && await poll() is var next
            && ClusterHealth.HasChanged(view, next.View)
        )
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
        TimeSpan? lagTimeout = null
    )
    {
        MemberHealth vitals = await HealthReports.QueryAsync(run, view, cancellation, isThorough: isCheck, lagTimeout);

        // Listing the groups requires a quorum. Report the outage instead of waiting for the list.
        // With a silent member, the view is outdated, and the caller starts over.
        if (!vitals.HasQuorum(view) || vitals.Silent.Count > 0)
        {
            return vitals;
        }

        if (!isCheck && vitals.All.Any(row => vitals.Find(row.Node)!.HasActivity))
        {
            vitals = vitals with { Activity = await ActivityCalls.ListAsync(run, cancellation) };
        }

        vitals = await AddGroupsAsync(run, view, vitals, isCheck, cancellation);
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
        CancellationToken cancellation
    )
    {
        try
        {
            OtherGroups? groups = await OtherGroups.TryQueryAsync(run, view, cancellation, isLastAttempt: !isCheck);

            // A check must not pass without the list of groups. With a missing report, it fails anyway.
            if (groups is null && isCheck && vitals.Unreported.Count == 0)
            {
                groups = await OtherGroups.QueryAsync(run, view, cancellation);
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
        catch (FailureException refused) when (!isCheck && refused.Failure.Code != FailureCode.Interrupted)
        {
            return vitals with
            {
                WhyGroupsUnknown = string.Join(": ", refused.Failure.Facts.Prepend(refused.Failure.Message)),
            };
        }
    }

    private static string Render(
        Invocation run,
        ClusterId cluster,
        MembersView? view,
        MemberHealth vitals,
        LeaderlessView? seen,
        StatusCheck? check = null
    )
    {
        if (view is null)
        {
            return run.IsJson
                ? StatusText.Json(cluster, seen!, check)
                : StatusText.ForPeople(cluster, seen!, run.Shape, run.Seeds.CommandSuffix);
        }

        return run.IsJson ? StatusText.Json(cluster, view, vitals, check)
            : run.Shape.IsCsv ? MembersText.Table(view, vitals, run.Shape)
            : StatusText.ForPeople(cluster, view, vitals, run.Shape, run.Seeds.CommandSuffix);
    }

    private static Task<(ClusterId Cluster, MembersView? View, LeaderlessView? Seen)> PollAsync(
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

        if (localViews is { View.HearsLeader: false } && ClusterHealth.Of(localViews.View) is { HasQuorum: false })
        {
            return (localViews.Cluster, null, localViews.View);
        }

        try
        {
            MembersView view = await connection.ListMembersAsync(cancellation);
            return (connection.Client.Cluster, view, null);
        }
        catch (FailureException leaderless) when (leaderless is { Failure.Code: FailureCode.NoQuorum, Seen: not null })
        {
            return (connection.Client.Cluster, null, leaderless.Seen);
        }
    }

    private static async Task<int> WatchAsync(
        Invocation run,
        Connection connection,
        TimeSpan pause,
        CancellationToken cancellation
    )
    {
        bool isScreen = run.Terminal.IsOutputTerminal && !run.IsJson;
        var trail = new StatusHistory();
        while (!cancellation.IsCancellationRequested)
        {
            string shown;
            try
            {
                DateTimeOffset polledAt = run.Terminal.Time.GetUtcNow();
                (ClusterId cluster, MembersView? view, LeaderlessView? seen, MemberHealth vitals) = await ObserveAsync(
                    () => PollAsync(run, connection, cancellation),
                    found =>
                    {
                        polledAt = run.Terminal.Time.GetUtcNow();
                        return QueryHealthAsync(run, found, isCheck: false, cancellation, WatchLagTimeout);
                    }
                );
                trail.Record(polledAt, view is null ? null : vitals.WithHighestLag(view), vitals);
                shown =
                    isScreen || run.IsJson ? $"{Render(run, cluster, view, vitals, seen)}{(isScreen ? trail : "")}"
                    : view is not null ? $"{StatusText.Line(run.Terminal.Time.GetUtcNow(), view, vitals)}\n"
                    : $"{StatusText.Line(run.Terminal.Time.GetUtcNow(), seen!)}\n";
            }
            catch (FailureException failed)
                when (failed.Failure.Code is FailureCode.Unreachable or FailureCode.NoQuorum)
            {
                trail.Record(run.Terminal.Time.GetUtcNow(), null);
                shown = run.IsJson
                    ? FailureText.ForScripts(failed.Failure)
                    : FailureText.ForPeople(failed.Failure, run.Terminal.Name) + (isScreen ? trail.ToString() : "");
            }
            catch (FailureException failed) when (failed.Failure.Code == FailureCode.Interrupted)
            {
                break;
            }

            await run.Terminal.ShowAsync(shown, isScreen ? Redraw : "");
            try
            {
                await Task.Delay(pause, run.Terminal.Time, cancellation);
            }
            catch (OperationCanceledException)
            {
                break;
            }
        }

        return (int)FailureCode.Interrupted;
    }
}
