using Graft.Consensus;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests the commands on a cluster in which one node's state machine has returned another result.</summary>
public sealed class DifferentResultsTests
{
    [Fact]
    public void Status_and_doctor_name_the_entry_and_allow_the_restart_that_clears_the_condition() =>
        MemoryCluster.Play(static async world =>
        {
            Dictionary<string, TestMachine> machines = new(StringComparer.Ordinal);
            world.Others = (name, _) => machines[name] = new TestMachine();
            await world.StartThreeAsync();
            GraftGroup group = await world.Nodes["a"].CreateGroupAsync(new GroupId(7), default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            machines["b"].Applied.Add("bent");
            WriteResult written = await group.WriteAsync("write"u8.ToArray(), default, CancellationToken.None);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            TestTerminal status = await world.NewTerminal().ExpectAsync(8, "status", "--check", "-c", "a:4001");
            TestTerminal doctor = await world.NewTerminal().ExpectAsync(8, "doctor", "--json", "-c", "a:4001");
            await world.NewTerminal().ExpectAsync(0, "status", "--can-restart", "b:4001", "-c", "a:4001");
            await world.StopAsync("b");
            await world.StartAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            string reason = $"returned different results for entry {written.Index} of group g7";
            Assert.Contains(reason, (status.Out + status.Error).ReplaceLineEndings(" "), StringComparison.Ordinal);
            Assert.Contains(reason, doctor.Out, StringComparison.Ordinal);
            await world.NewTerminal().ExpectAsync(0, "status", "--check", "-c", "a:4001");
        });
}
