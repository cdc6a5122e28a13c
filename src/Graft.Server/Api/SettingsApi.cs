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
    private const string MaxSize = "max_size";
    private const string Restoring = "restoring";

    /// <summary>Returns the value of each <see cref="ClusterSetting"/>; null if they are unsupported.</summary>
    internal static JsonObject? Describe(ClusterSettings? settings) =>
        settings is null
            ? null
            : new JsonObject(
                settings.Present.Select(each =>
                    KeyValuePair.Create(each.HttpName, (JsonNode?)ClusterSetting.Format(settings[each]))
                )
            );

    /// <summary>Adds each <see cref="ClusterSetting"/> to this endpoint's schemas in the OpenAPI document.</summary>
    internal static void AddSchemas(JsonNode document)
    {
        JsonNode operation = document["paths"]!["/api/v1/settings"]!["post"]!;
        JsonNode[] bodies = [operation["requestBody"]!, operation["responses"]!["200"]!];
        foreach (JsonNode body in bodies)
        {
            JsonNode properties = body["content"]!["application/json"]!["schema"]!["properties"]!;
            properties[MaxSize] = new JsonObject
            {
                ["type"] = new JsonArray("integer", "string"),
                ["description"] =
                    "A named database's size limit in bytes, or a size such as 5GiB. 0 removes the limit.",
            };
            properties[Restoring] = new JsonObject
            {
                ["type"] = "boolean",
                ["description"] = "Only false is accepted. It marks the restore of a named database as complete.",
            };
            properties[ExtensionList.Key] = new JsonObject
            {
                ["type"] = "string",
                ["description"] = $"The enabled SQLite extensions, separated by commas: {ExtensionList.Syntax}.",
            };
            foreach (ClusterSetting setting in ClusterSetting.All)
            {
                properties[setting.HttpName] = new JsonObject
                {
                    ["type"] = "string",
                    ["description"] = setting.Describe(setting.HttpName),
                };
            }
        }
    }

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

        if (members is [{ Name: MaxSize } limit])
        {
            var resize = new DatabaseChange(DatabaseChangeKind.Resize, MaxBytes: DatabasesApi.SizeOf(limit));
            await ChangeDatabaseAsync(exchange, resize, MaxSize, resize.MaxBytes);
            return;
        }

        if (members is [{ Name: Restoring, Value.ValueKind: JsonValueKind.False }])
        {
            await ChangeDatabaseAsync(exchange, new DatabaseChange(DatabaseChangeKind.EndRestore), Restoring, false);
            return;
        }

        if (members is [{ Name: ExtensionList.Key, Value: var extensions }])
        {
            await SetExtensionsAsync(exchange, extensions);
            return;
        }

        if (
            members is [var only]
            && ClusterSetting.All.FirstOrDefault(each => each.HttpName == only.Name) is { } setting
        )
        {
            await SetAsync(exchange, setting, only.Value);
            return;
        }

        if (members is not [{ Name: DropTableCascade, Value.ValueKind: JsonValueKind.True or JsonValueKind.False }])
        {
            throw new RequestRefusedException(
                $$"""the body must be {"{{DropTableCascade}}":true} or {"{{DropTableCascade}}":false}"""
                    + $$""", or {"{{Changes}}":…}"""
                    + ", or contain one of "
                    + string.Join(
                        ", ",
                        ClusterSetting.All.Select(static each => each.HttpName).Append(ExtensionList.Key)
                    )
            );
        }

        if (database.Machine is not { DropTableCascade: not null } machine)
        {
            throw Unsupported();
        }

        bool isOn = members[0].Value.GetBoolean();
        ReadOnlyMemory<byte> command = SqlWire.EncodeDropTableCascade(isOn);
        exchange.AuditAction = AuditedCommands.Describe(command);
        command = machine.WithSender(command, exchange.Caller.Sender);
        WriteResult written = await cluster.Group.WriteAsync(
            command,
            IdempotencyKey.OptionsOf(exchange, cluster.Group),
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

        await WriteAsync(
            exchange,
            SqlWire.EncodeChangeRetention(retention),
            Changes,
            ChangeRetentionJson.Of(retention)
        );
    }

    private Task ChangeDatabaseAsync(RequestContext exchange, DatabaseChange change, string name, JsonNode value) =>
        cluster.NamedGroup is null
            ? throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"{name} applies only to a named database; select one"
            )
            : WriteAsync(exchange, change.Encode(), name, value);

    private async Task SetAsync(RequestContext exchange, ClusterSetting setting, JsonElement json)
    {
        if (!GoDuration.TryParse(json.GetRawText().Trim('"'), out TimeSpan value) || !setting.Accepts(value))
        {
            throw new RequestRefusedException($"{setting.HttpName} must be {setting.Range}, such as \"30s\"");
        }

        await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        if (database.Machine?.ClusterSettings?.Has(setting) != true)
        {
            throw new RequestRefusedException(StatusCodes.Status409Conflict, setting.Unsupported);
        }

        await WriteAsync(exchange, setting.EncodeCommand(value), setting.HttpName, ClusterSetting.Format(value));
    }

    private async Task SetExtensionsAsync(RequestContext exchange, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.String || ExtensionList.TryParse(json.GetString()) is not { } list)
        {
            throw new RequestRefusedException($"{ExtensionList.Key} must be a string: {ExtensionList.Syntax}");
        }

        await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        if (await SqliteDatabase.WhyNotEnableAsync(cluster.Group, database.Machine, list, exchange.Aborted) is { } why)
        {
            throw new RequestRefusedException(StatusCodes.Status409Conflict, why);
        }

        await WriteAsync(exchange, list.EncodeCommand(), ExtensionList.Key, list.ToString());
    }

    private async Task WriteAsync(RequestContext exchange, byte[] command, string name, JsonNode? value)
    {
        exchange.AuditAction = AuditedCommands.Describe(command);
        WriteResult written = await cluster.Group.WriteAsync(
            database.Machine!.WithSender(command, exchange.Caller.Sender),
            IdempotencyKey.OptionsOf(exchange, cluster.Group),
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

        var response = new JsonObject { [name] = value, ["index"] = written.Index.Value };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private static RequestRefusedException Unsupported() =>
        new(
            StatusCodes.Status409Conflict,
            $"{DropTableCascade} can't be set: it requires an SQL cluster whose members all run Graft 0.3.0 or later"
        );
}
