using System.CommandLine;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft status</c>.</summary>
internal static class StatusVerb
{
    // Moves the cursor to the top left and clears the screen.
    private const string Redraw = "\e[H\e[J";

    // How long a refresh of --watch waits for voters to catch up.
    private static readonly TimeSpan WatchLagTimeout = TimeSpan.FromSeconds(1);

    private static readonly Option<bool> Check = new("--check")
    {
        Description =
            "Print a one-line summary, and exit with code 8 if a health condition is failing or unknown. "
            + "graft help conditions lists the conditions",
    };

    private static readonly Option<string?> Restart = new("--can-restart")
    {
        Description =
            "Check that the cluster can keep working without this node, and that the node would start "
            + "again. Exit with code 8 if either check fails. If you omit the node, check each node "
            + "separately",
        HelpName = "node",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Stop = new("--can-stop")
    {
        Description = "Check only that the cluster can keep working without this node, which may be down or broken",
        HelpName = "node",
    };

    private static readonly Option<string?> Wait = new("--wait")
    {
        Description = "Repeat --check, --can-restart or --can-stop until it passes, for at most this long",
        HelpName = "time",
    };

    private static readonly Option<bool> Watch = new("--watch", "-w")
    {
        Description = "Refresh until Ctrl+C. If the output is piped, print one line per refresh",
    };

    private static readonly Option<string?> Interval = new("--interval")
    {
        Description = "Refresh interval for --watch (default 1s)",
        HelpName = "time",
    };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("status", "Show cluster health", VerbGroup.Administration)
        {
            Options = { Check, Restart, Stop, Wait, Watch, Interval },
            Examples =
            [
                "graft status",
                "graft status --watch",
                "graft status --check && echo fine",
                "graft status --can-restart ann --wait 10m",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            (bool isCheck, bool isRestart) = (run.Typed.GetValue(Check), run.Typed.GetResult(Restart) is not null);
            string? limit = run.Typed.GetValue(Wait);
            if (isRestart && (isCheck || run.Typed.GetValue(Watch)))
            {
                throw Failure.Usage("--can-restart can't be combined with --check or --watch");
            }

            string? stopping = run.Typed.GetValue(Stop);
            bool isStop = stopping is not null;
            if (isStop && (isCheck || isRestart || run.Typed.GetValue(Watch)))
            {
                throw Failure.Usage("--can-stop can't be combined with --can-restart, --check or --watch");
            }

            bool isGate = isCheck || isRestart || isStop;
            if (limit is not null && (!isGate || run.Typed.GetValue(Watch)))
            {
                throw Failure.Usage("--wait requires --check, --can-restart or --can-stop, without --watch");
            }

            await Connection.CheckDatabaseAsync(run, cancellation);
            await using var connection = new Connection(run);
            if (run.Typed.GetValue(Watch))
            {
                TimeSpan pause = run.Typed.GetValue(Interval) is { } typed
                    ? Invocation.ReadDuration(typed, "--interval")
                    : TimeSpan.FromSeconds(1);
                return await WatchAsync(run, connection, pause, cancellation);
            }

            if (!isGate)
            {
                return await ShowAsync(run, connection, cancellation);
            }

            string? node = stopping ?? run.Typed.GetValue(Restart);
            return await StatusGate.RunAsync(
                run,
                limit is null ? TimeSpan.Zero : Invocation.ReadDuration(limit, "--wait"),
                () =>
                    isCheck
                        ? CheckAsync(run, connection, cancellation)
                        : StatusGate.CheckRestartAsync(run, connection, node, isStop, cancellation),
                cancellation
            );
        });
    }

    private static async Task<int> ShowAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        (ClusterId cluster, MembersView? view, LeaderlessView? seen, MemberHealth vitals) =
            await HealthQuery.ObserveAsync(
                () => HealthQuery.PollAsync(run, connection, cancellation),
                found => HealthQuery.QueryHealthAsync(run, found, isCheck: false, cancellation)
            );
        await run.Terminal.ShowAsync(Render(run, cluster, view, vitals, seen));
        return view is null || !vitals.HasQuorum(view) ? (int)FailureCode.NoQuorum : 0;
    }

    private static async Task<StatusGate.Result> CheckAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        (ClusterId cluster, MembersView? view, LeaderlessView? seen, MemberHealth vitals) =
            await HealthQuery.ObserveAsync(
                () => HealthQuery.PollAsync(run, connection, cancellation),
                found => HealthQuery.QueryHealthAsync(run, found, isCheck: true, cancellation, requiresGroups: true)
            );
        var result = StatusCheck.Of(view is null ? ClusterHealth.Of(seen!) : ClusterHealth.Of(view, vitals));
        return new StatusGate.Result(
            run.IsJson ? Render(run, cluster, view, vitals, seen, result) : $"{result.Summary}\n",
            result.HasPassed ? null : result.Summary
        );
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
                ? StatusText.Json(cluster, seen!, check, run.Seeds.CommandSuffix)
                : StatusText.ForPeople(cluster, seen!, run.Shape, run.Seeds.CommandSuffix);
        }

        return run.IsJson ? StatusText.Json(cluster, view, vitals, check, run.Seeds.CommandSuffix)
            : run.Shape.IsCsv ? MembersText.Table(view, vitals, run.Shape)
            : StatusText.ForPeople(cluster, view, vitals, run.Shape, run.Seeds.CommandSuffix);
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
                (ClusterId cluster, MembersView? view, LeaderlessView? seen, MemberHealth vitals) =
                    await HealthQuery.ObserveAsync(
                        () => HealthQuery.PollAsync(run, connection, cancellation),
                        found =>
                        {
                            polledAt = run.Terminal.Time.GetUtcNow();
                            return HealthQuery.QueryHealthAsync(
                                run,
                                found,
                                isCheck: false,
                                cancellation,
                                WatchLagTimeout
                            );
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
