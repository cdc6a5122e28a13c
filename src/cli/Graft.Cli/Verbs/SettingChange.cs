using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft configuration set</c> for a <see cref="ReplicatedSetting"/>.</summary>
internal static class SettingChange
{
    internal static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        ReplicatedSetting setting,
        string text,
        CancellationToken cancellation
    )
    {
        // Report a usage error even if the cluster is unreachable.
        SettingValue value = ClusterSettingCalls.Parse(setting, text);
        if (!setting.AppliesTo(isNamed: !DatabaseNames.IsDefault(run.Database)))
        {
            throw Failure.Usage(
                setting.Scope == SettingScope.Named
                    ? $"{setting.Key} applies only to a named database; select one with --database"
                    : $"{setting.Key} applies to the whole cluster; select no database, or use --database default"
            );
        }

        // Every named database has these settings, so they need no connection to the leader.
        string? before = null;
        if (setting.Scope != SettingScope.Named)
        {
            before = await QueryAsync(run, connection, setting, cancellation);
            value = ClusterSettingCalls.Parse(setting, text, before);
        }

        await (
            setting.IsSetByNode
                ? PostAsync(run, value, cancellation)
                : ClusterSettingCalls.WriteAsync(connection, value.EncodeCommand(), cancellation)
        );
        await run.Terminal.PrintAsync(run.IsJson ? ToJson(run, value, before) : ToText(run, value, before));
        return 0;
    }

    // A state machine other than SQLite must never receive the command.
    private static async Task<string> QueryAsync(
        Invocation run,
        Connection connection,
        ReplicatedSetting setting,
        CancellationToken cancellation
    )
    {
        NodeVitals? leader =
            setting == ReplicatedSettings.Changes
                ? (await ClusterChangeRetention.FindLeaderAsync(run, connection, cancellation)).Vitals
                : await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation);
        return setting.Read(leader)
            ?? throw new FailureException(
                new Failure(FailureCode.Refused, $"this cluster doesn't support the setting {setting.Key}")
                {
                    Facts = [ConversionRules.Blocked.Text(leader) ?? $"the setting requires {setting.Requirement}"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft doctor{run.Seeds.CommandSuffix}"],
                }
            );
    }

    private static async Task PostAsync(Invocation run, SettingValue value, CancellationToken cancellation)
    {
        string body = JsonText.Of(json =>
        {
            json.WriteStartObject();
            json.WritePropertyName(value.Setting.HttpName);
            Server.SettingJson.Of(value).WriteTo(json);
            json.WriteEndObject();
        });
        if (value.Setting != ReplicatedSettings.Extensions)
        {
            await DatabaseCalls.SetAsync(run, body, cancellation);
            return;
        }

        using var http = new NodeHttp(run, [.. run.Seeds.Addresses]);
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.SendAsync(
            HttpMethod.Post,
            $"api/v1/settings?timeout={ClusterSetting.Format(run.LongTimeout)}",
            content,
            cancellation,
            takesConflict: true
        );
        if (!response.IsSuccessStatusCode)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't set {value}")
                {
                    Facts = [(await response.Content.ReadAsStringAsync(cancellation)).Trim()],
                    Outcome = Outcome.NotApplied,
                    Hints = ["graft help extensions"],
                }
            );
        }
    }

    private static string ToText(Invocation run, SettingValue value, string? before)
    {
        string change = value.Value is SqlTimeZone zone
            ? $"time zone: {zone.Name}, now UTC{OffsetOf(run, zone)}"
            : $"{value.Setting.Key}: {value.Text}";
        return $"{change}{(before is null ? "" : $" (before: {before})")}\n"
            + (value.Setting.Effect is { } effect ? $"{effect(value.Value)}\n" : "");
    }

    // Three settings were released with their own kinds of document.
    private static string ToJson(Invocation run, SettingValue value, string? before) =>
        value.Value is SqlTimeZone zone ? JsonText.OfKind("TimeZoneChanged", json =>
            {
                json.WriteString("timeZone", zone.Name);
                json.WriteString("offset", OffsetOf(run, zone));
                json.WriteString("before", before);
            })
        : value.Setting == ReplicatedSettings.DropTableCascade ? JsonText.OfKind("DropTableCascadeChanged", json =>
            {
                json.WriteBoolean("dropTableCascade", (bool)value.Value);
                json.WriteBoolean("before", before != SettingSyntax.Off);
            })
        : value.Setting == ReplicatedSettings.Changes ? JsonText.OfKind("ChangesSettingChanged", json =>
            {
                json.WriteString("changes", value.Text);
                json.WriteString("before", before);
            })
        : JsonText.OfKind("ClusterSettingChanged", json =>
        {
            json.WriteString("name", value.Setting.Key);
            json.WriteString("value", value.Text);
            if (before is not null)
            {
                json.WriteString("before", before);
            }
        });

    private static string OffsetOf(Invocation run, SqlTimeZone zone)
    {
        TimeSpan ahead = zone.OffsetAt(run.Terminal.Time.GetUtcNow());
        return $"{(ahead < TimeSpan.Zero ? '-' : '+')}{ahead:hh\\:mm}";
    }
}
