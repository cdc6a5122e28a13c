using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Status reports a new cluster that lacks some of its listed nodes.</summary>
public sealed class FormingStatusTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0)]
    [InlineData(4)] // A server's list has the node itself under another name, as in the Kubernetes manifests.
    public void Status_fails_without_a_majority_of_the_peers_and_warns_until_all_have_joined(int listed) =>
        MemoryCluster.Play(async world =>
        {
            string[] names = ["a", "b", "c"];
            world.Configure = (_, options) =>
            {
                (options.Found, options.ListedServers) = (false, listed);
                Array.ForEach(names, name => options.Peers.Add(MemoryCluster.At(name)));
            };
            world.Around = static (name, machine) => name == "a" ? machine : throw new IOException("Crashed.");
            Task<GraftNode>[] starts = [.. names.Select(name => world.StartAsync(name))];

            string alone = await ReadStatusAsync(world, checkCode: 8);
            TestTerminal json = await world.NewTerminal().ExpectAsync(0, "status", "--json", "-c", "a:4001");
            world.Around = static (_, machine) => machine;
            await world.StartAsync("b");
            await starts[0];
            string two = await ReadStatusAsync(world, checkCode: 0);
            GraftNode third = await world.StartAsync("c");
            string all = await ReadStatusAsync(world, checkCode: 0);
            await third.LeaveAsync(TimeSpan.FromSeconds(10));
            string shrunk = await ReadStatusAsync(world, checkCode: 0);

            Assert.Contains("accepts no writes until 2 nodes are voters", alone, StringComparison.Ordinal);
            Assert.Contains("because the cluster is still forming", json.Out, StringComparison.Ordinal);
            Assert.Contains("only 2 of the 3 nodes", two, StringComparison.Ordinal);
            Assert.DoesNotContain("of the 3 nodes", all + shrunk, StringComparison.Ordinal);
        });

    private static async Task<string> ReadStatusAsync(MemoryCluster world, int checkCode)
    {
        await world.World.DelayAsync(TimeSpan.FromSeconds(5));
        await world.NewTerminal().ExpectAsync(checkCode, "status", "--check", "-c", "a:4001");
        TestTerminal status = await world.NewTerminal().ExpectAsync(0, "status", "-c", "a:4001");
        return status.Out;
    }
}
