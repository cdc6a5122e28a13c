using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reads and changes any <see cref="ClusterSetting"/>.</summary>
internal static class ClusterSettingCalls
{
    /// <summary>Returns the values that a node has reported; null if its cluster doesn't support them.</summary>
    internal static ClusterSettings? Of(NodeVitals? vitals) =>
        vitals?.ClusterSettings is { Length: > 0 } text ? ClusterSettings.Parse(text) : null;

    /// <summary>Runs <c>graft configuration set NAME=VALUE</c>.</summary>
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        ClusterSetting setting,
        string text,
        CancellationToken cancellation
    )
    {
        TimeSpan value = TimeSpan.Zero;
        if (text is not ("0" or "off") && !(Durations.TryParse(text, out value) && setting.Accepts(value)))
        {
            throw Failure.Usage($"{setting.Key}: expected {setting.Range}, found '{text}'");
        }

        ClusterSettings? current = Of(await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation));
        if (current?.Has(setting) != true)
        {
            throw Unsupported(run, setting.Key, $"the setting requires {setting.Requirement}");
        }

        await WriteAsync(connection, setting.EncodeCommand(value), cancellation);
        (string before, string after) = (ClusterSetting.Format(current[setting]), ClusterSetting.Format(value));
        string effect = value > TimeSpan.Zero ? setting.WhenOn : setting.WhenOff;
        await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("ClusterSettingChanged", json =>
                {
                    json.WriteString("name", setting.Key);
                    json.WriteString("value", after);
                    json.WriteString("before", before);
                }) : $"{setting.Key}: {after} (before: {before})\n{effect}\n");
        return 0;
    }

    internal static FailureException Unsupported(Invocation run, string key, string requirement) =>
        new(
            new Failure(FailureCode.Refused, $"this cluster doesn't support the setting {key}")
            {
                Facts = [requirement],
                Outcome = Outcome.NotApplied,
                Hints = [$"graft doctor{run.Seeds.CommandSuffix}"],
            }
        );

    /// <summary>Sends a command that changes a setting, and throws if the cluster refuses it.</summary>
    /// <returns>The command's log index.</returns>
    internal static async Task<ulong> WriteAsync(Connection connection, byte[] command, CancellationToken cancellation)
    {
        (SqlAnswer answer, ulong index) = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
            {
                WriteResult written = await client.WriteAsync(command, default, cancel);
                return (SqlWire.DecodeAnswer(written.Answer), written.Index.Value);
            },
            cancellation
        );
        return answer.FirstFailure is { } refusal
            ? throw new FailureException(
                new Failure(FailureCode.Refused, refusal.Message) { Outcome = Outcome.NotApplied }
            )
            : index;
    }
}
