using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests, in virtual time, the commands whose result depends on how soon a node responds.</summary>
public sealed class UnresponsiveNodeTests
{
    [Fact]
    public void A_command_that_starts_before_the_election_names_the_successor_of_a_frozen_leader() =>
        MemoryCluster.Play(static async cluster =>
        {
            cluster.Configure = static (_, options) => options.ElectionTimeout = TimeSpan.FromSeconds(2);
            await cluster.StartThreeAsync();
            await cluster.UntilAsync(cluster.Leader.Group(), static view => view.Membership.IncomingVoters.Length == 3);

            Array.ForEach(["b", "c", SimulatedCommands.Host], other => cluster.Network.Cut("a", other));
            TestTerminal shown = await cluster.NewTerminal().ExpectAsync(0, "leader", "--json", "-c", "b:4001");

            Assert.Matches("^[bc]:4001$", (string?)JsonNode.Parse(shown.Out)!["address"]);
        });

    [Fact]
    public void A_backup_does_not_assume_that_a_slow_node_has_a_sql_database() =>
        MemoryCluster.Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            cluster.Network.Cut("a", SimulatedCommands.Host);
            TestTerminal backup = cluster.NewTerminal();

            // With --database, the command reports the kind of cluster and writes no file.
            Task<int> running = backup.RunAsync("backup", "x", "--database", "x", "--timeout", "30s", "-c", "a:4001");
            await cluster.World.DelayAsync(TimeSpan.FromSeconds(10));
            cluster.Network.Heal("a", SimulatedCommands.Host);

            Assert.Equal(2, await running);
            Assert.Contains("this cluster has no SQL database", backup.Talk, StringComparison.Ordinal);
        });

    [Fact]
    public void The_check_fails_if_a_member_is_up_but_sends_no_report() =>
        MemoryCluster.Play(static async cluster =>
        {
            TimeSpan latency = TimeSpan.Zero;
            cluster.ChangeSeams = (_, seams) => seams with { Vitals = ReportAsync };
            await cluster.StartAsync("a");
            await cluster.World.DelayAsync(TimeSpan.FromSeconds(5));
            await cluster.NewTerminal().ExpectAsync(0, "status", "--check", "-c", "a:4001");

            latency = TimeSpan.FromSeconds(30);
            TestTerminal check = await cluster.NewTerminal().ExpectAsync(8, "status", "--check", "-c", "a:4001");

            Assert.Matches("^WARNING unknown: .*; no health report from ", check.Out);

            async ValueTask<NodeVitals> ReportAsync()
            {
                await Task.Delay(latency, cluster.World.Time, CancellationToken.None);
                return new NodeVitals { Version = "1.0.0" };
            }
        });

    [Theory]
    [InlineData(true, "ann: No such database")]
    [InlineData(false, "a:4001: No such database")]
    public void A_rejected_query_names_the_node_if_discovery_has_succeeded(bool isDescribed, string expected) =>
        MemoryCluster.Play(async cluster =>
        {
            var guard = new ScriptedGuard();
            cluster.ChangeSeams = (_, seams) => seams with { Guard = guard };
            cluster.Configure = static (_, options) => options.Name = "ann";
            GraftNode node = await cluster.StartAsync("a");
            await cluster.UntilAsync(node.Group(), static view => view.Members[0].Name == "ann");
            guard.Reject = method =>
                method switch
                {
                    CallMethod.Read => new RejectedException(RejectReason.Malformed, "No such database."),
                    CallMethod.Describe when !isDescribed => new RejectedException(RejectReason.TimedOut, "Late."),
                    _ => null,
                };
            TestTerminal query = cluster.NewTerminal();

            await query.RunAsync("query", "SELECT 1", "-c", "a:4001");

            Assert.Contains(expected, query.Talk, StringComparison.Ordinal);
        });
}
