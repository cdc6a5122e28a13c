using Graft.Storage;
using Graft.Tests;

namespace Graft.Cli.Tests;

public sealed class DivergedMemberTests
{
    [Fact]
    public void A_member_with_a_foreign_history_is_not_mistaken_for_one_that_needs_a_restart() =>
        MemoryCluster.Play(static async world =>
        {
            await world.StartThreeAsync();
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));
            MemoryDisk a = MemoryCluster.CopyOf(world.Disks["a"]);
            MemoryDisk b = MemoryCluster.CopyOf(world.Disks["b"]);
            await world.Leader.Group().TransferLeadershipAsync(world.Nodes["c"].Id, default, CancellationToken.None);
            await MemoryCluster.WriteAsync(world.Nodes["c"], "abandoned");
            foreach (string name in world.Nodes.Keys.ToArray())
            {
                await world.StopAsync(name);
            }

            (world.Disks["a"], world.Disks["b"]) = (a, b);
            await world.StartAsync("a");
            await MemoryCluster.WriteAsync(await world.StartAsync("b"), "restored");
            await world.StartAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            TestTerminal doctor = await world.NewTerminal().ExpectAsync(8, "doctor", "-c", "a:4001");
            TestTerminal check = await world.NewTerminal().ExpectAsync(8, "status", "--check", "-c", "a:4001");

            string advice = string.Join(' ', $"{doctor.Out}".Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
            Assert.Contains("save its data directory", advice, StringComparison.Ordinal);
            Assert.DoesNotContain("permanently lost", advice, StringComparison.Ordinal);
            Assert.Contains("1 reporting errors", $"{check.Out}", StringComparison.Ordinal);
        });
}
