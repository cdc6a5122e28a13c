using System.Text.Json;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>A state machine's exception during a snapshot fails only that snapshot.</summary>
public sealed class FailedSnapshotTests
{
    private const int SnapshotFailed = 1240;

    [Theory]
    [InlineData("NaN")]
    [InlineData("JSON key")]
    [InlineData("image")]
    [InlineData("late opt-out")]
    public void A_failure_is_reported_until_a_retry_succeeds(string fault) =>
        MemoryCluster.Play(async world =>
        {
            TestLog log = await StartAsync(world);
            if (fault == "late opt-out")
            {
                await world.Leader.Group().TakeSnapshotAsync();
                await world.StopAsync("a");
                await MemoryCluster.ReadAsync(await world.StartAsync("a"));
            }

            (GraftNode node, TestMachine machine) = (world.Nodes["a"], world.Machines["a"]);
            machine.OnWrite = OptOut;
            machine.OnCapture = fault switch
            {
                "NaN" => SaveNaN,
                "JSON key" => static () => JsonSerializer.Serialize(new Dictionary<int[], int> { [[1]] = 1 }),
                "image" => null,
                _ => OptOut,
            };

            Exception failure = await Assert.ThrowsAnyAsync<Exception>(node.Group().TakeSnapshotAsync);

            Assert.Equal("2:second", await MemoryCluster.WriteAsync(node, "second"));
            HealthReport health = (await node.Health.SampleAsync()).Health;
            Condition condition = Assert.Single(health.Conditions, static each => each.FailsCheck);
            Assert.Equal(SnapshotRules.Snapshots, condition.Kind);
            Assert.Contains(failure.Message[..20], condition.Remedy, StringComparison.Ordinal);
            Assert.DoesNotContain(condition, health.ForRestart(node.Id));
            Assert.True((await node.StatusAsync()).IsReady);
            Assert.Equal(1, log.Count(SnapshotFailed));

            (machine.OnCapture, machine.OnWrite) = (null, null);
            await world.World.DelayAsync(TimeSpan.FromSeconds(15));

            GroupStatus status = Assert.Single((await node.StatusAsync()).Groups);
            Assert.NotEqual(EntryId.Zero, status.LastSnapshot);
            Assert.True((await node.Health.SampleAsync()).Health.Passes);
        });

    [Fact]
    public void Retries_back_off_however_fast_the_log_grows() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world);
            long start = world.World.Time.GetTimestamp();
            List<int> seconds = [];
            world.Machines["a"].OnCapture = () =>
            {
                seconds.Add((int)world.World.Time.GetElapsedTime(start).TotalSeconds);
                SaveNaN();
            };

            for (int i = 0; i < 8; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, new string('x', 100_000));
            }

            await world.World.DelayAsync(TimeSpan.FromSeconds(200));

            Assert.Equal([0, 1, 3, 7, 15, 31, 63, 123, 183], seconds);
        });

    [Fact]
    public void Retries_back_off_while_a_peer_polls_for_a_snapshot() =>
        MemoryCluster.Play(async world =>
        {
            TestLog log = await StartAsync(world);
            world.Machines["a"].OnCapture = SaveNaN;

            for (int i = 0; i < 20; i++)
            {
                await world.Leader.Runtime.Find(GraftNode.DefaultGroup)!.RenewSnapshotAsync(LogIndex.Zero);
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(500));
            }

            // The attempts start after 0, 1, 3 and 7 seconds.
            Assert.Equal(4, log.Count(SnapshotFailed));
        });

    [Fact]
    public void An_opt_out_stays_healthy() =>
        MemoryCluster.Play(async world =>
        {
            TestLog log = await StartAsync(world);
            world.Machines["a"].OnCapture = OptOut;

            await Assert.ThrowsAsync<NotSupportedException>(world.Leader.Group().TakeSnapshotAsync);

            Assert.True((await world.Leader.Health.SampleAsync()).Health.Passes);
            Assert.Equal(0, log.Count(SnapshotFailed));
        });

    private static void SaveNaN() => JsonSerializer.Serialize(double.NaN);

    private static void OptOut() => throw new NotSupportedException("This state machine takes no snapshots.");

    private static async Task<TestLog> StartAsync(MemoryCluster world)
    {
        var log = new TestLog();
        world.Configure = (_, options) => (options.Logger, options.SnapshotLogBytes) = (log, 200_000);
        await MemoryCluster.WriteAsync(await world.StartAsync("a"), "first");
        return log;
    }
}
