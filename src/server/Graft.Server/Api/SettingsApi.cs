using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary><c>POST /api/v1/settings</c> changes a replicated setting. <c>/status</c> reports the values.</summary>
internal sealed class SettingsApi(ClusterView cluster, ISqlDatabase database, ChangesApi changes)
{
    private const string Restoring = "restoring";

    /// <summary>Returns the value of each supported setting; null if the cluster supports no durations.</summary>
    internal static JsonObject? Describe(SqliteStateMachine machine) =>
        machine.ClusterSettings is null
            ? null
            : new JsonObject(
                ReplicatedSettings
                    .Read(machine)
                    .Select(static each => KeyValuePair.Create(each.Setting.HttpName, (JsonNode?)SettingJson.Of(each)))
            );

    /// <summary>Adds each setting to this endpoint's schemas in the OpenAPI document.</summary>
    internal static void AddSchemas(JsonNode document)
    {
        JsonNode operation = document["paths"]!["/api/v1/settings"]!["post"]!;
        JsonNode[] bodies = [operation["requestBody"]!, operation["responses"]!["200"]!];
        foreach (JsonNode body in bodies)
        {
            JsonNode properties = body["content"]!["application/json"]!["schema"]!["properties"]!;
            foreach (ReplicatedSetting setting in ReplicatedSettings.All)
            {
                properties[setting.HttpName] = SettingJson.SchemaOf(setting);
            }

            properties[Restoring] = new JsonObject
            {
                ["type"] = "boolean",
                ["description"] = "Only false is accepted. It marks the restore of a named database as complete.",
            };
        }
    }

    internal async Task ChangeAsync(RequestContext exchange)
    {
        JsonProperty[] members = JsonTree.ReadObject(await exchange.ReadBodyAsync()) is { } body
            ? [.. body.EnumerateObject()]
            : [];
        if (members is [{ Name: Restoring, Value.ValueKind: JsonValueKind.False }])
        {
            byte[] command = cluster.NamedGroup is null
                ? throw OnlyNamed(Restoring)
                : new DatabaseChange(DatabaseChangeKind.EndRestore).Encode();
            await WriteAsync(exchange, command, Restoring, false);
            return;
        }

        if (
            members is not [var only]
            || ReplicatedSettings.All.FirstOrDefault(each => each.HttpName == only.Name) is not { } setting
        )
        {
            throw new RequestRefusedException(
                """the body must be one setting, such as {"drop_table_cascade":true}; the settings are """
                    + string.Join(", ", ReplicatedSettings.All.Select(static each => each.HttpName))
            );
        }

        SettingValue value = SettingJson.Read(setting, only);
        await CheckAsync(exchange, value);
        await WriteAsync(exchange, value.EncodeCommand(), setting.HttpName, SettingJson.Of(value));
    }

    private static RequestRefusedException Conflict(string message) => new(StatusCodes.Status409Conflict, message);

    private static RequestRefusedException OnlyNamed(string name) =>
        Conflict($"{name} applies only to a named database; select one");

    private async Task CheckAsync(RequestContext exchange, SettingValue value)
    {
        ReplicatedSetting setting = value.Setting;
        if (!setting.AppliesTo(isNamed: cluster.NamedGroup is not null))
        {
            throw setting.Scope == SettingScope.Named
                ? OnlyNamed(setting.HttpName)
                : Conflict($"{setting.HttpName} applies to the whole cluster; select no database");
        }

        if (setting.Scope == SettingScope.Cluster && cluster.HasApplication)
        {
            throw Conflict($"{setting.Key} can't be set under graft run, which has no named databases");
        }

        SqliteStateMachine? machine =
            setting == ReplicatedSettings.Changes ? changes.RequireSupport() : database.Machine;

        // A node that is still catching up may assume another rule set than the cluster uses.
        await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        if (machine is null || setting.Read(machine) is null)
        {
            throw Conflict(machine?.Conversion.WhyNot($"set {setting.Key}") ?? setting.Unsupported);
        }

        if (
            value.Value is ExtensionList list
            && await SqliteDatabase.WhyNotEnableAsync(cluster.Group, machine, list, exchange.Aborted) is { } why
        )
        {
            throw Conflict(why);
        }
    }

    private async Task WriteAsync(RequestContext exchange, byte[] command, string name, JsonNode? value)
    {
        exchange.AuditAction = AuditedCommands.Describe(command);

        // The command can depend on the node, as with the rules of a time zone.
        ulong digest = RequestDigest.OfText(Encoding.UTF8.GetBytes($"{name}={value?.ToJsonString()}"));
        WriteResult written = await cluster.Group.WriteAsync(
            database.Machine!.WithSender(command, exchange.Caller.Sender),
            IdempotencyKey.OptionsOf(exchange, cluster.Group) with
            {
                RequestDigest = digest,
            },
            exchange.Aborted
        );
        SqlAnswer answer = SqlWire.DecodeAnswer(written.Answer);
        KeyClaims.ThrowIfClaimed(exchange, answer);
        if (answer.FirstFailure is { } refusal)
        {
            throw refusal.Code == ResultCode.Authorization
                ? new RequestRefusedException(StatusCodes.Status403Forbidden, refusal.Message)
                : Conflict(refusal.Message);
        }

        var response = new JsonObject { [name] = value, ["index"] = written.Index.Value };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }
}
