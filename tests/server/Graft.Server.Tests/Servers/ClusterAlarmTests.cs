using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>Tests that a node without a quorum reports the problem, when it began, and the remedy.</summary>
public sealed class ClusterAlarmTests
{
    [Fact]
    [Trait("Tier", "All")]
    public async Task A_node_without_a_quorum_still_reports_alarms()
    {
        await using TestServer left = await TestServer.StartAsync(TestServer.BeCalm);
        TestServer lost = await TestServer.StartAsync(TestServer.BeCalm, left);
        JsonNode whole = await UntilAsync(left, static cluster =>
            (int)cluster["quorum"]!["voters"]! == 2
            && (string?)cluster["health"] == "HEALTHY"
            && Ids(cluster).Contains("no-tolerance")
        );
        Assert.Equal(0, (int)whole["can_lose"]!);

        await lost.DisposeAsync();
        JsonNode alone = await UntilAsync(left, static cluster => (string?)cluster["health"] == "NO QUORUM");

        Assert.Contains("no-quorum", Ids(alone));
        JsonNode down = alone["alarms"]!
            .AsArray()
            .Single(alarm => (string?)alarm!["id"] == $"down {lost.Server.Node.Id}")!;
        Assert.StartsWith("Restart the node", (string?)down["why"], StringComparison.Ordinal);
        Assert.DoesNotContain("remove", (string?)down["command"], StringComparison.Ordinal);
        JsonNode first = alone["alarms"]![0]!;
        Assert.Equal("error", (string?)first["level"]);
        Assert.NotNull(first["since"]);
        Assert.NotNull(first["command"]);

        // An ongoing alarm keeps its start time.
        JsonNode later = await UntilAsync(left, static _ => true);
        Assert.Equal((string?)first["since"], (string?)later["alarms"]![0]!["since"]);
    }

    [Fact]
    public async Task A_preferred_node_that_is_not_the_leader_is_reported()
    {
        await using TestServer leader = await TestServer.StartAsync(TestServer.BeCalm);
        await using TestServer preferred = await TestServer.StartAsync(
            static options =>
            {
                TestServer.BeCalm(options);
                options.ConfigureNode += static node =>
                    (node.LeaderPriority, node.LeaderPriorityDelay) = (7, TimeSpan.FromHours(1));
            },
            leader
        );

        await UntilAsync(leader, cluster => Ids(cluster).Contains($"priority {preferred.Server.Node.Id}"));

        string all = await preferred.Client.GetAsync("/api/v1/cluster?scope=all");
        Assert.Contains("\"leader_priority\":7", all, StringComparison.Ordinal);
    }

    private static string[] Ids(JsonNode cluster) =>
        [.. cluster["alarms"]!.AsArray().Select(static alarm => (string)alarm!["id"]!)];

    private static Task<JsonNode> UntilAsync(TestServer server, Func<JsonNode, bool> isSo) =>
        Poll.UntilAsync(
            async () =>
            {
                string answer = await server.Client.GetAsync("/api/v1/cluster");
                Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
                return JsonNode.Parse(answer[4..])!;
            },
            isSo
        );
}
