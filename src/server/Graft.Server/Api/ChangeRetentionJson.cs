using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The JSON form of the cluster setting <c>changes</c>.</summary>
internal static class ChangeRetentionJson
{
    private const string Age = "max_age_seconds";
    private const string Bytes = "max_bytes";

    internal static JsonNode Of(ChangeRetention? retention) =>
        retention is null
            ? false
            : new JsonObject { [Age] = (long)retention.Age.TotalSeconds, [Bytes] = retention.Bytes };

    internal static JsonObject CreateSchema() =>
        new()
        {
            ["type"] = new JsonArray("boolean", "object"),
            ["properties"] = new JsonObject
            {
                [Age] = new JsonObject { ["type"] = "integer" },
                [Bytes] = new JsonObject { ["type"] = "integer" },
            },
            ["additionalProperties"] = false,
        };

    /// <summary>Reads <c>false</c>, <c>true</c>, or an object with one or both limits.</summary>
    /// <returns>Null to turn row changes off.</returns>
    /// <exception cref="RequestRefusedException">The value is invalid.</exception>
    internal static ChangeRetention? Read(JsonElement value)
    {
        if (value.ValueKind is JsonValueKind.True or JsonValueKind.False)
        {
            return value.GetBoolean() ? ChangeRetention.Default : null;
        }

        ChangeRetention retention = ChangeRetention.Default;
        foreach (
            JsonProperty member in value.ValueKind == JsonValueKind.Object ? value.EnumerateObject() : throw Malformed()
        )
        {
            retention = member switch
            {
                { Name: Age, Value.ValueKind: JsonValueKind.Number } when member.Value.TryGetInt32(out int seconds) =>
                    retention with
                    {
                        Age = TimeSpan.FromSeconds(seconds),
                    },
                { Name: Bytes, Value.ValueKind: JsonValueKind.Number } when member.Value.TryGetInt64(out long bytes) =>
                    retention with
                    {
                        Bytes = bytes,
                    },
                _ => throw Malformed(),
            };
        }

        return retention.Validate() is { } error ? throw new RequestRefusedException(error) : retention;
    }

    private static RequestRefusedException Malformed() =>
        new($$"""changes must be true, false, or an object such as {"{{Age}}":86400,"{{Bytes}}":1073741824}""");
}
