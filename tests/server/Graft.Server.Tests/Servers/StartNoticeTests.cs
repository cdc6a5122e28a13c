using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

/// <summary>Tests the startup warnings about options that have no effect.</summary>
[Trait("Tier", "All")]
public sealed class StartNoticeTests
{
    [Fact]
    public async Task A_time_zone_mismatch_logs_the_command_that_changes_it()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: static options =>
        {
            options.TimeZone = SqlTimeZone.Find("+02:00");
            TestServer.BeCalm(options);
        });
        using var log = new KeptLog();

        await using SqliteServer second = await SqliteServer.StartAsync(first, configure: options =>
            (options.TimeZone, options.LoggerFactory) = (SqlTimeZone.Find("+09:00"), log)
        );

        const string Warning =
            "This node was started with the time zone +09:00, but the cluster's time zone is +02:00, which "
            + "applies to all nodes. To change it, run: graft configuration set time-zone=+09:00";
        (int _, LogLevel level, string _) = Assert.Single(log.Lines, static line => line.Text == Warning);
        Assert.Equal(LogLevel.Warning, level);
    }

    [Fact]
    public async Task A_node_reports_that_its_data_belongs_to_another_cluster()
    {
        await using SqliteServer meant = await SqliteServer.StartAsync();
        string directory = Directory.CreateTempSubdirectory("graft-server-").FullName;
        try
        {
            ClusterId own;
            await using (SqliteServer founder = await SqliteServer.StartAsync(directory: directory))
            {
                own = founder.Server.Node.Cluster;
            }

            await using SqliteServer mistaken = await SqliteServer.StartAsync(meant, directory);

            string said = await mistaken.Server.OtherCluster.WaitAsync(TestContext.Current.CancellationToken);
            Assert.Equal(
                $"This node is configured to join a different cluster: its data belongs to cluster {own}, "
                    + $"but {meant.Server.Address} belongs to cluster {meant.Server.Node.Cluster}.",
                said
            );

            // Until the node has read its data, it does not know that authentication is off.
            await mistaken.Server.Node.Group().WaitAsync(cancellation: TestContext.Current.CancellationToken);
            Assert.Equal($"200 \"{said}\"", await mistaken.Client.GetAsync("/status?key=vitals.other_cluster"));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
