using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Unmodified npm packages subscribe to row changes and verify webhooks.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "ChangesJs")]
public sealed class ChangeClientTests
{
    [Fact]
    public async Task Eventsource_and_standardwebhooks_receive_every_change_although_the_leader_is_killed()
    {
        await using var nodes = new GraftNodes { Environment = [("GRAFT_WEBHOOK_HOST", "127.0.0.1")] };
        var client = new NpmProject(Directory.CreateDirectory(nodes.PathOf("client")).FullName);
        client.CopyFrom("ChangesJs");
        await nodes.StartAsync(3);
        string[] status = ["status", "-c", nodes.Addresses[0]];
        await Poll.UntilAsync(async () =>
            (await nodes.UntilAsync(0, status)).Out.Contains("3/3 voters", StringComparison.Ordinal)
        );

        (int code, string output) = await client.RunAsync(
            "node",
            [
                "check.mjs",
                nodes[0].Id.ToString(CultureInfo.InvariantCulture),
                .. nodes.Addresses.Select(static address => $"http://{address}"),
            ],
            nodes.Bound
        );

        Assert.True(code == 0, output);
        Assert.Contains("Every change arrived once.", output, StringComparison.Ordinal);
    }
}
