using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The JSON form of each <see cref="SettingKind"/>.</summary>
internal static class SettingJson
{
    /// <exception cref="RequestRefusedException">The value is invalid.</exception>
    internal static SettingValue Read(ReplicatedSetting setting, JsonProperty field)
    {
        JsonElement json = field.Value;
        string expected = setting.Syntax.Expected;
        return new SettingValue(
            setting,
            setting.Syntax.Kind switch
            {
                SettingKind.Switch => json.ValueKind is JsonValueKind.True or JsonValueKind.False
                    ? json.GetBoolean()
                    : throw Invalid("true or false"),
                SettingKind.Duration => TryReadDuration(setting, json) ?? throw Invalid($"{expected}, such as \"30s\""),
                SettingKind.Size => DatabasesApi.SizeOf(field),
                SettingKind.Retention => (object?)ChangeRetentionJson.Read(json) ?? false,
                _ => TryReadText(setting, json) ?? throw Invalid($"a string: {expected}"),
            }
        );

        RequestRefusedException Invalid(string valid) => new($"{setting.HttpName} must be {valid}");
    }

    internal static JsonNode Of(SettingValue value) =>
        value.Value switch
        {
            bool isOn => isOn,
            long bytes => bytes,
            ChangeRetention retention => ChangeRetentionJson.Of(retention),
            _ => value.Text,
        };

    /// <summary>Returns a setting's schema for the OpenAPI document.</summary>
    internal static JsonObject SchemaOf(ReplicatedSetting setting)
    {
        JsonObject schema = setting.Syntax.Kind switch
        {
            SettingKind.Switch => new() { ["type"] = "boolean" },
            SettingKind.Size => new() { ["type"] = new JsonArray("integer", "string") },
            SettingKind.Retention => ChangeRetentionJson.CreateSchema(),
            _ => new() { ["type"] = "string" },
        };
        schema["description"] = setting.Help.Replace(setting.Key, setting.HttpName, StringComparison.Ordinal);
        return schema;
    }

    private static object? TryReadDuration(ReplicatedSetting setting, JsonElement json) =>
        GoDuration.TryParse(json.GetRawText().Trim('"'), out TimeSpan value)
            ? setting.Syntax.TryParse(
                string.Create(CultureInfo.InvariantCulture, $"{value.TotalMilliseconds:0.####}ms"),
                null
            )
            : null;

    private static object? TryReadText(ReplicatedSetting setting, JsonElement json)
    {
        try
        {
            return json.ValueKind == JsonValueKind.String ? setting.Syntax.TryParse(json.GetString()!, null) : null;
        }
        catch (FormatException invalid)
        {
            throw new RequestRefusedException($"{setting.HttpName}: {invalid.Message}");
        }
    }
}
