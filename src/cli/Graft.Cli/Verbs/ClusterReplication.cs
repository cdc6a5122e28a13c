using System.Net;
using System.Text;
using System.Text.Json;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The cluster's replication mode, and the switch from statements to effects.</summary>
internal static class ClusterReplication
{
    private const string Route = "api/v1/replication";

    /// <param name="text">The name of a mode.</param>
    /// <param name="source">Where the value was specified, for error messages.</param>
    /// <exception cref="FailureException">No mode has that name.</exception>
    internal static ReplicationMode Parse(string text, string source) =>
        ReplicationModeNames.Parse(text) ?? throw Failure.Usage($"{source}: expected effects, found '{text}'");

    /// <summary>Runs <c>graft configuration set replication=VALUE</c>.</summary>
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        string value,
        bool isDryRun,
        bool isConfirmed,
        CancellationToken cancellation
    )
    {
        ReplicationMode wanted = Parse(value, SettingCatalog.Replication.Key);
        using var http = new NodeHttp(run, [await FindLeaderAsync(run, connection, cancellation)]);
        using JsonDocument preview = await PostAsync(run, http, $"{Route}?dry_run", value, cancellation);
        JsonElement plan = preview.RootElement;
        string before = plan.GetProperty("before").GetString()!;
        if (plan.GetProperty("why_not").GetString() is { } obstacle)
        {
            throw Refused(run, wanted, obstacle);
        }

        string[] costs = before == value ? [] : CostsOf(plan);
        string planText =
            $"plan: switch cluster {connection.Client.Cluster} to effects replication\n"
            + string.Concat(costs.Select(static cost => $"  {cost}\n"));
        if (isDryRun)
        {
            await run.Terminal.PrintAsync(
                run.IsJson ? PlanJson(plan, value)
                : before == value ? Result(value, before)
                : $"{planText}nothing was changed\n"
            );
            return 0;
        }

        if (before != value)
        {
            await ConfirmAsync(run, planText, costs, isConfirmed, cancellation);
            before = await SwitchAsync(run, http, cancellation);
        }

        await run.Terminal.PrintAsync(run.IsJson ? JsonText.OfKind("ReplicationChanged", json =>
                {
                    json.WriteString("replication", value);
                    json.WriteString("before", before);
                }) : Result(value, before));
        return 0;
    }

    private static string Result(string mode, string before) =>
        $"replication: {mode} ({(mode == before ? "unchanged" : $"before: {before}")})\n";

    private static string[] CostsOf(JsonElement plan) =>
        [
            "writes pause for about "
                + $"{Durations.Format(TimeSpan.FromSeconds(plan.GetProperty("pause_seconds").GetDouble()))}, and open "
                + "transactions fail; reads continue",
            $"each node needs {Words.Bytes(plan.GetProperty("disk_needed").GetInt64())} of free disk space",
            "the log and the archive grow faster afterwards",
            "the switch can't be undone",
        ];

    private static string PlanJson(JsonElement plan, string mode) => JsonText.OfKind("ReplicationPlan", json =>
        {
            json.WriteString("replication", mode);
            json.WriteString("before", plan.GetProperty("before").GetString());
            json.WriteNumber("databaseBytes", plan.GetProperty("database_size").GetInt64());
            json.WriteNumber("diskNeededBytes", plan.GetProperty("disk_needed").GetInt64());
            json.WriteNumber("pauseSeconds", plan.GetProperty("pause_seconds").GetDouble());
        });

    // Use the leader, because a seed may be a witness or may run a release without the route.
    private static async Task<NodeAddress> FindLeaderAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        if (
            await ClusterTimeZone.QueryLeaderAsync(run, connection, cancellation) is
            { Vitals.ReplicatesEffects: not null } leader
        )
        {
            return leader.Address;
        }

        throw new FailureException(
            new Failure(FailureCode.Refused, "this cluster doesn't support the setting replication")
            {
                Facts = ["the state machine must be SQLite"],
                Outcome = Outcome.NotApplied,
                Hints = [$"graft doctor{run.Seeds.CommandSuffix}"],
            }
        );
    }

    private static Task ConfirmAsync(
        Invocation run,
        string plan,
        string[] costs,
        bool isConfirmed,
        CancellationToken cancellation
    )
    {
        if (isConfirmed)
        {
            Array.ForEach(run.IsJson ? [] : plan.TrimEnd('\n').Split('\n'), run.Inform);
            return Task.CompletedTask;
        }

        return ConfirmationPrompt.ConfirmWithWordAsync(
            run,
            $"{plan}Type 'switch' to continue",
            "switch",
            new Failure(FailureCode.Refused, "switching to effects replication requires confirmation")
            {
                Facts = [.. costs],
                Outcome = Outcome.NotApplied,
                Hints = ["add --yes to confirm", "graft help replication-modes"],
            },
            cancellation
        );
    }

    /// <returns>The mode that the cluster had, which is effects if another command has switched meanwhile.</returns>
    private static async Task<string> SwitchAsync(Invocation run, NodeHttp http, CancellationToken cancellation)
    {
        try
        {
            await using WaitNotice notice = WaitNotice.Begin(run, "comparing the nodes' data, and switching");
            using JsonDocument result = await PostAsync(run, http, Route, ReplicationModeNames.Effects, cancellation);
            return result.RootElement.GetProperty("before").GetString()!;
        }
        catch (FailureException failed) when (failed.Failure.Outcome == Outcome.Unknown)
        {
            throw new FailureException(
                failed.Failure with
                {
                    Facts = [.. failed.Failure.Facts, "repeating the command is safe, and shows the current mode"],
                    Hints = [$"graft configuration set replication=effects{run.Seeds.CommandSuffix}"],
                }
            );
        }
    }

    private static async Task<JsonDocument> PostAsync(
        Invocation run,
        NodeHttp http,
        string path,
        string mode,
        CancellationToken cancellation
    )
    {
        using var body = new StringContent(
            $$"""{"mode":"{{mode}}","confirm":true}""",
            Encoding.UTF8,
            "application/json"
        );
        using HttpResponseMessage response = await http.SendAsync(
            HttpMethod.Post,
            path,
            body,
            cancellation,
            takesConflict: true
        );
        try
        {
            string text = await response.Content.ReadAsStringAsync(cancellation);
            return response.StatusCode == HttpStatusCode.Conflict
                ? throw Refused(run, ReplicationMode.Effects, text.Trim())
                : NodeHttp.Parse(text, Outcome.Unknown);
        }
        catch (Exception broken) when (broken is IOException or HttpRequestException)
        {
            throw new FailureException(http.Broken(broken, Outcome.Unknown));
        }
    }

    private static FailureException Refused(Invocation run, ReplicationMode wanted, string obstacle) =>
        new(
            new Failure(
                FailureCode.Refused,
                $"the cluster can't switch to replicating {ReplicationModeNames.Of(wanted)}"
            )
            {
                Facts = [obstacle],
                Outcome = Outcome.NotApplied,
                Hints =
                [
                    wanted == ReplicationMode.Effects
                        ? $"graft doctor{run.Seeds.CommandSuffix}"
                        : "graft help replication-modes",
                ],
            }
        );
}
