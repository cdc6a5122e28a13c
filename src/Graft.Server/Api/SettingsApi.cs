using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary><c>POST /api/v1/settings</c> changes a replicated setting. <c>/status</c> reports the values.</summary>
internal sealed class SettingsApi(ClusterView cluster, ISqlDatabase database, ChangesApi changes)
{
    private const string DropTableCascade = "drop_table_cascade";
    private const string Changes = "changes";

    internal async Task ChangeAsync(RequestContext exchange)
    {
        JsonProperty[] members = JsonTree.ReadObject(await exchange.ReadBodyAsync()) is { } body
            ? [.. body.EnumerateObject()]
            : [];
        if (members is [{ Name: Changes, Value: var value }])
        {
            await SetChangesAsync(exchange, ChangeRetentionJson.Read(value));
            return;
        }

        if (members is not [{ Name: DropTableCascade, Value.ValueKind: JsonValueKind.True or JsonValueKind.False }])
        {
            throw new RequestRefusedException(
                $$"""the body must be {"{{DropTableCascade}}":true} or {"{{DropTableCascade}}":false}"""
                    + $$""", or {"{{Changes}}":…}"""
            );
        }

        if (database.Machine is not { DropTableCascade: not null } machine)
        {
            throw Unsupported();
        }

        bool isOn = members[0].Value.GetBoolean();
        ReadOnlyMemory<byte> command = SqlWire.EncodeDropTableCascade(isOn);
        command = machine.WithSender(command, exchange.Caller.Sender);
        WriteResult written = await cluster.Group.WriteAsync(
            command,
            new WriteOptions { Timeout = exchange.Timeout },
            exchange.Aborted
        );
        if (SqlWire.DecodeAnswer(written.Answer).Refusal is { } refusal)
        {
            throw refusal.Code == ResultCode.Authorization
                ? new RequestRefusedException(StatusCodes.Status403Forbidden, refusal.Message)
                : Unsupported();
        }

        var response = new JsonObject { [DropTableCascade] = isOn, ["index"] = written.Index.Value };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private async Task SetChangesAsync(RequestContext exchange, ChangeRetention? retention)
    {
        SqliteStateMachine machine = changes.RequireSupport();
        await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        if (machine.Replication != ReplicationMode.Effects)
        {
            throw new RequestRefusedException(StatusCodes.Status409Conflict, ChangeErrors.NeedsEffects);
        }

        WriteResult written = await cluster.Group.WriteAsync(
            machine.WithSender(SqlWire.EncodeChangeRetention(retention), exchange.Caller.Sender),
            new WriteOptions { Timeout = exchange.Timeout },
            exchange.Aborted
        );
        if (SqlWire.DecodeAnswer(written.Answer).FirstFailure is { } refusal)
        {
            throw new RequestRefusedException(
                refusal.Code == ResultCode.Authorization
                    ? StatusCodes.Status403Forbidden
                    : StatusCodes.Status409Conflict,
                refusal.Message
            );
        }

        var response = new JsonObject
        {
            [Changes] = ChangeRetentionJson.Of(retention),
            ["index"] = written.Index.Value,
        };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private static RequestRefusedException Unsupported() =>
        new(
            StatusCodes.Status409Conflict,
            $"{DropTableCascade} can't be set: it requires an SQL cluster whose members all run Graft 0.3.0 or later"
        );
}
