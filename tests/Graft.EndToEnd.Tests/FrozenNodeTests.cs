using System.Text.Json.Nodes;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the reports about nodes that stop responding while their connections stay open.</summary>
[Trait("Tier", "All")]
public sealed class FrozenNodeTests
{
    [Fact]
    public async Task A_frozen_leader_is_reported_as_down_and_a_second_frozen_node_as_a_lost_quorum()
    {
        Prerequisite.RequireLinuxX64();
        await using var nodes = new GraftNodes { Environment = [("GRAFT_ELECTION_TIMEOUT", "2s")] };
        await nodes.StartAsync(3);
        await nodes.UntilAsync(0, "status", "--check", "-c", nodes.Addresses[0]);
        int frozen = await nodes.FindLeaderAsync();
        string seed = nodes.Addresses[(frozen + 1) % 3];

        // The seed names the frozen node as the leader until the election.
        nodes[frozen].Send(ProcessSignal.Stop);
        GraftCommand shown = await nodes.ExpectAsync(0, "leader", "--json", "-c", seed);
        int leader = nodes.Addresses.IndexOf((string)JsonNode.Parse(shown.Out)!["address"]!);
        Assert.NotEqual(frozen, leader);

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var route = new Uri($"http://{nodes.Addresses[leader]}/api/v1/cluster");
        JsonNode report;
        do
        {
            await Task.Delay(GraftCommand.PollInterval, nodes.Bound);
            report = JsonNode.Parse(await http.GetStringAsync(route, nodes.Bound))!;
            Assert.NotEqual("HEALTHY", (string?)report["health"]);
        } while (((string?)report["health"], (int)report["quorum"]!["reachable"]!) != ("DEGRADED", 2));
        Assert.Matches("is not responding", report["alarms"]!.ToJsonString());

        nodes[Enumerable.Range(0, 3).Except([frozen, leader]).Single()].Send(ProcessSignal.Stop);
        await nodes.ExpectAsync(5, "status", "-c", nodes.Addresses[leader]);
    }
}
