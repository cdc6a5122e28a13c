using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using Graft.Bench;
using Graft.Data;
using Npgsql;

namespace Graft.DataBench.Comparison;

/// <summary>The commands that <c>./bench bulk</c> (tools/bulk-bench) runs as child processes.</summary>
internal static class BulkCommands
{
    /// <summary>Starts a cluster, describes it in a line of JSON, and stops it when standard input closes.</summary>
    internal static Task<int> HostAsync(IComparedCluster cluster, string root) =>
        StoppableRun.RunAsync(async stop =>
        {
            await using (cluster)
            {
                await cluster.StartAsync(root, static port => port, static port => port, stop);
                await Console.Out.WriteLineAsync(
                    JsonSerializer.Serialize(new { url = cluster.Url, pids = cluster.ProcessIds }),
                    stop
                );

                // Reads from the console block, and ignore their token.
                await Task.Run(() => Console.In.ReadToEndAsync(stop), stop).WaitAsync(stop);
                await cluster.ExpectUnchangedAsync(stop);
                return "";
            }
        });

    /// <summary>
    /// For each number on standard input, opens that many connections in turn and runs a query on each. Prints the
    /// number of correct results.
    /// </summary>
    internal static async Task<int> LogInAsync(bool isGraft, string settings)
    {
        while (await Console.In.ReadLineAsync() is { } line)
        {
            int correct = 0;
            for (int left = int.Parse(line, CultureInfo.InvariantCulture); left > 0; left--)
            {
                await using DbConnection connection = isGraft
                    ? new GraftConnection(settings)
                    : new NpgsqlConnection(settings);
                await connection.OpenAsync();
                await using DbCommand command = connection.CreateCommand();
                command.CommandText = "SELECT 1";
                correct += await command.ExecuteScalarAsync() is 1 or 1L ? 1 : 0;
            }

            await Console.Out.WriteLineAsync(correct.ToString(CultureInfo.InvariantCulture));
        }

        return BenchCommand.Success;
    }
}
