using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Updates the query planner's statistics after an import, which the nodes see as ordinary writes.</summary>
internal static class ImportStatistics
{
    private const int StepsMin = 1000;

    /// <summary>Requests the update, if the import had enough rows or statements to affect query plans.</summary>
    internal static async Task UpdateAsync(
        Invocation run,
        Connection connection,
        long steps,
        CancellationToken cancellation
    )
    {
        if (steps < StepsMin || run.Terminal.Transaction is not null)
        {
            return;
        }

        try
        {
            ClusterSettings? settings = ReplicatedSettings.DurationsIn(
                await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation)
            );
            if (settings?[ClusterSetting.OptimizeInterval] > TimeSpan.Zero)
            {
                byte[] command = [SqlFormat.Version, (byte)SqlCommandKind.Optimize];
                await ClusterSettingCalls.WriteAsync(connection, command, cancellation);
            }
        }
        catch (Exception exception) when (exception is FailureException or OperationCanceledException)
        {
            // The import has succeeded, and the leader's next periodic update covers it.
        }
    }
}
