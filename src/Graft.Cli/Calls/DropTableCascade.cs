using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The cluster setting that makes <c>DROP TABLE</c> run foreign key actions.</summary>
internal static class DropTableCascade
{
    internal const string Key = "drop-table-cascade";

    /// <summary>Runs <c>graft configuration set drop-table-cascade=VALUE</c>.</summary>
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        string value,
        CancellationToken cancellation
    )
    {
        bool isOn = value switch
        {
            "on" => true,
            "off" => false,
            _ => throw Failure.Usage($"{Key}: expected on or off, found '{value}'"),
        };

        // A state machine other than SQLite must never receive the command.
        NodeVitals? leader = await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation);
        if (leader?.DropTableCascade is not { } before)
        {
            throw ClusterSettingCalls.Unsupported(
                run,
                Key,
                "the state machine must be SQLite, and all members must run Graft 0.3.0 or later"
            );
        }

        await ClusterSettingCalls.WriteAsync(connection, SqlWire.EncodeDropTableCascade(isOn), cancellation);
        string effect = isOn
            ? "while foreign keys are on, DROP TABLE deletes or changes the rows that reference the table"
            : "DROP TABLE leaves the rows of other tables unchanged";
        if (run.IsJson)
        {
            await run.Terminal.Out.WriteAsync(JsonText.OfKind("DropTableCascadeChanged", json =>
                {
                    json.WriteBoolean("dropTableCascade", isOn);
                    json.WriteBoolean("before", before);
                }));
        }
        else
        {
            await run.Terminal.Out.WriteAsync($"{Key}: {value} (before: {(before ? "on" : "off")})\n{effect}\n");
        }

        return 0;
    }
}
