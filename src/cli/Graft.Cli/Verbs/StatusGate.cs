using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The checks <c>--can-restart</c> and <c>--can-stop</c>, and the waiting for any status check.</summary>
internal static class StatusGate
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Repeats a check until it passes or the time is up, and prints the last result.</summary>
    /// <returns>The exit code.</returns>
    internal static async Task<int> RunAsync(
        Invocation run,
        TimeSpan wait,
        Func<Task<Result>> check,
        CancellationToken cancellation
    )
    {
        TimeProvider time = run.Terminal.Time;
        long began = time.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            string obstacle;
            try
            {
                Result result = await check();
                if (result.Obstacle is null || time.GetElapsedTime(began) >= wait)
                {
                    await run.Terminal.ShowAsync(result.Output);
                    return result.Obstacle is null ? 0 : (int)FailureCode.Findings;
                }

                obstacle = result.Obstacle;
            }
            catch (FailureException failed)
                when (failed.Failure.Code is FailureCode.Unreachable or FailureCode.NoQuorum
                    && time.GetElapsedTime(began) < wait
                )
            {
                // The only address that the command knows may be that of the node which is restarting.
                obstacle = failed.Failure.Message;
            }

            if (isFirst)
            {
                run.Inform($"waiting for up to {Durations.Format(wait)}: {PlainText.Of(obstacle)}");
            }

            try
            {
                await Task.Delay(PollInterval, time, cancellation);
            }
            catch (OperationCanceledException)
            {
                throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted"));
            }
        }
    }

    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="node">The member's name, address or ID, or null for any one member.</param>
    /// <param name="onlyStops">Whether the named member needn't be able to start again.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    internal static async Task<Result> CheckRestartAsync(
        Invocation run,
        Connection connection,
        string? node,
        bool onlyStops,
        CancellationToken cancellation
    )
    {
        (_, MembersView? view, LeaderlessView? seen, MemberHealth vitals) = await HealthQuery.ExamineAsync(
            run,
            connection,
            cancellation
        );
        string suffix = run.Seeds.CommandSuffix;
        HealthReport health = view is null ? ClusterHealth.Of(seen!, suffix) : ClusterHealth.Of(view, vitals, suffix);
        IReadOnlyList<Condition> conditions =
            view is null || node is null ? health.ForRestart(null)
            : onlyStops ? health.ForStop(NodeNames.FindMember(view, node).Node)
            : health.ForRestart(NodeNames.FindMember(view, node).Node);
        string? obstacle = conditions.FirstOrDefault(static each => each.FailsCheck)?.Reason;
        if (run.IsJson)
        {
            return new Result(JsonText.OfKind(onlyStops ? "StopCheck" : "RestartCheck", WriteJson), obstacle);
        }

        var checks = new Checks();
        checks.Add(conditions.Where(static each => each.State != ConditionState.Ok));
        string action = onlyStops ? "stopped" : "restarted";
        string verdict =
            obstacle is null ? $"OK {node ?? "any one node"} can be {action}"
            : node is null ? "WARNING not every node can be restarted safely"
            : $"WARNING {node} can't be {action} safely";
        return new Result($"{verdict}\n{checks}", obstacle);

        void WriteJson(Utf8JsonWriter json)
        {
            json.WriteString("node", node);
            json.WriteBoolean(onlyStops ? "canStop" : "canRestart", obstacle is null);
            ConditionText.WriteJson(json, conditions);
        }
    }

    /// <param name="Output">The text to print.</param>
    /// <param name="Obstacle">Why the check failed, or null if it passed.</param>
    internal sealed record Result(string Output, string? Obstacle);
}
