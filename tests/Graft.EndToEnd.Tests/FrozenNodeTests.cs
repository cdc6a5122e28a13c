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
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = HangLimit.Duration;

        // UnresponsiveNodeTests runs the command during the election, in virtual time.
        nodes[frozen].Send(ProcessSignal.Stop);
        await Poll.UntilAsync(async () =>
        {
            using HttpResponseMessage known = await http.GetAsync(new Uri($"http://{seed}/leader"), nodes.Bound);
            string body = await known.Content.ReadAsStringAsync(nodes.Bound);
            return known.IsSuccessStatusCode && (string?)JsonNode.Parse(body)!["addr"] != nodes.Addresses[frozen];
        });
        GraftCommand shown = await nodes.ExpectAsync(
            0,
            "leader",
            "--json",
            "-c",
            seed,
            "--timeout",
            HangLimit.Argument
        );
        int leader = nodes.Addresses.IndexOf((string)JsonNode.Parse(shown.Out)!["address"]!);
        Assert.NotEqual(frozen, leader);

        var route = new Uri($"http://{nodes.Addresses[leader]}/api/v1/cluster");
        JsonNode report = await Poll.UntilAsync(
            async () => JsonNode.Parse(await http.GetStringAsync(route, nodes.Bound))!,
            static each =>
            {
                Assert.NotEqual("HEALTHY", (string?)each["health"]);
                return (string?)each["health"] == "DEGRADED" && (int)each["quorum"]!["reachable"]! == 2;
            }
        );
        Assert.Matches("is not responding", report["alarms"]!.ToJsonString());

        nodes[Enumerable.Range(0, 3).Except([frozen, leader]).Single()].Send(ProcessSignal.Stop);
        await nodes.ExpectAsync(5, "status", "-c", nodes.Addresses[leader]);
    }
}
