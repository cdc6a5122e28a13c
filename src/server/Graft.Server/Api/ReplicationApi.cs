using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// <c>POST /api/v1/replication</c> switches the cluster to effects replication, or previews the switch. <c>/status</c>
/// reports the current mode.
/// </summary>
internal sealed class ReplicationApi(ISqlDatabase database)
{
    private const string NoWayBack =
        "Graft no longer offers statement replication, so a cluster that replicates effects can't return to it";

    internal async Task ChangeAsync(RequestContext exchange)
    {
        (ReplicationMode wanted, bool isConfirmed) = Read(await exchange.ReadBodyAsync());
        bool isDryRun = exchange.Parameters.Has("dry_run");
        bool switches = wanted == ReplicationMode.Effects && isConfirmed && !isDryRun;
        SwitchPlan plan = switches
            ? await database.TrySwitchToEffectsAsync(exchange.Caller.Sender, exchange.Aborted)
            : await database.PlanSwitchAsync(exchange.Aborted);
        string? obstacle =
            wanted == plan.Mode ? null
            : wanted == ReplicationMode.Statements ? NoWayBack
            : plan.Obstacle;
        if (!isDryRun && wanted != plan.Mode && (obstacle is not null || !isConfirmed))
        {
            exchange.Response.Headers[Failures.Outcome] = Failures.Rejected;
            throw new RequestRefusedException(StatusCodes.Status409Conflict, obstacle ?? Explain(plan));
        }

        var response = new JsonObject
        {
            ["mode"] = ReplicationModeNames.Of(isDryRun ? plan.Mode : wanted),
            ["before"] = ReplicationModeNames.Of(plan.Mode),
        };
        if (isDryRun)
        {
            response["database_size"] = plan.DatabaseBytes;
            response["disk_needed"] = plan.DiskBytes;
            response["pause_seconds"] = plan.Pause.TotalSeconds;
            response["why_not"] = obstacle;
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private static string Explain(SwitchPlan plan) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the switch to effects replication can't be undone. "
                + $"Writes pause for about {plan.Pause.TotalSeconds} s, and each node needs "
                + $"{(plan.DiskBytes >> 20) + 1} MiB of free disk space. To switch, add \"confirm\":true to the body"
        );

    private static (ReplicationMode Mode, bool IsConfirmed) Read(ReadOnlyMemory<byte> body)
    {
        ReplicationMode? mode = null;
        bool isConfirmed = false;
        foreach (JsonProperty member in (JsonTree.ReadObject(body) ?? throw Malformed()).EnumerateObject())
        {
            switch (member)
            {
                case { Name: "mode", Value.ValueKind: JsonValueKind.String }:
                    mode = ReplicationModeNames.Parse(member.Value.GetString());
                    break;
                case { Name: "confirm", Value.ValueKind: JsonValueKind.True or JsonValueKind.False }:
                    isConfirmed = member.Value.GetBoolean();
                    break;
                default:
                    throw Malformed();
            }
        }

        return (mode ?? throw Malformed(), isConfirmed);
    }

    private static RequestRefusedException Malformed() =>
        new("""the body must be {"mode":"effects"}, optionally with "confirm":true""");
}
