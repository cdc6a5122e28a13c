using Graft.Storage;
using Graft.Storage.Tests.Disks;
using Graft.Testing;
using Graft.Tests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft.Cli.Tests;

/// <summary>Tests the health of embedded nodes that respond, but whose disks or state machines hang.</summary>
public sealed class StallTests
{
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(60);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, "a", false)]
    [InlineData(2, "a", false)]
    [InlineData(2, "b", false)]
    [InlineData(3, "a", true)]
    [InlineData(3, "c", true)]
    [InlineData(3, "bc", false)]
    [InlineData(3, "abc", false)]
    public void A_stalled_disk_is_reported_until_it_recovers(int size, string stalled, bool canWrite) =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan until = default;
            world.FlushTime = name =>
                stalled.Contains(name, StringComparison.Ordinal) ? until - world.World.Time.Elapsed : TimeSpan.Zero;
            GraftNode node = await StartAsync(world, size);

            until = world.World.Time.Elapsed + Stall;
            await TryWriteAsync(node);
            await WaitAsync(world, TimeSpan.FromSeconds(10));
            HealthReport health = (await node.Health.SampleAsync()).Health;
            HealthCheckResult check = await new GraftReadiness([new HostedNode { Node = node }]).CheckHealthAsync(
                new HealthCheckContext(),
                CancellationToken.None
            );

            Assert.True(health.Fails(MachineRules.Stall));
            Assert.Equal(stalled == "c", check.Status == HealthStatus.Healthy);
            Assert.Equal((0, canWrite, canWrite), (health.CanLose, health.CanWrite, await TryWriteAsync(node)));
            await WaitAsync(world, Stall);
            Assert.True((await node.Health.SampleAsync()).Health is { Passes: true, CanWrite: true });
        });

    [Fact]
    public void A_slow_disk_that_is_never_idle_has_not_stalled() =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan latency = default;
            world.FlushTime = _ => latency;
            GraftNode node = await StartAsync(world, 1);
            List<Task<bool>> writes = [];

            latency = TimeSpan.FromSeconds(2);
            while (writes.Count < 60)
            {
                writes.Add(TryWriteAsync(node));
                await WaitAsync(world, TimeSpan.FromMilliseconds(500));

                Assert.True((await node.Health.SampleAsync()).Health.Passes);
            }

            Assert.True(await writes[^1]);
        });

    [Fact]
    public void A_state_machine_that_hangs_in_a_snapshot_is_reported_before_the_next_write() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await StartAsync(world, 1);
            var release = new TaskCompletionSource();

            world.Machines["a"].CaptureGate = release.Task;
            Task snapshot = node.Group().TakeSnapshotAsync();
            await WaitAsync(world, TimeSpan.FromSeconds(6));
            HealthReport health = (await node.Health.SampleAsync()).Health;

            Assert.Equal((true, false), (health.Fails(StateRules.ApplyLag), health.CanWrite));
            Assert.False(await TryWriteAsync(node));
            release.SetResult();
            await snapshot;
            await WaitAsync(world, TimeSpan.FromSeconds(6));
            Assert.True((await node.Health.SampleAsync()).Health.Passes);
        });

    [Theory]
    [InlineData(FaultyCalls.EIO, true)]
    [InlineData(FaultyCalls.ENOSPC, false)]
    public void An_idle_node_reports_a_failed_test_write_until_one_succeeds(int error, bool isReported)
    {
        Prerequisite.RequireLinuxX64();
        DirectoryInfo root = Directory.CreateTempSubdirectory("graft-stall-");
        var calls = new FaultyCalls();
        MemoryCluster.Play(async world =>
        {
            world.ChangeSeams = (_, seams) => seams with { Disk = new FileDisk(root.FullName, calls) };
            GraftNode node = await StartAsync(world, 1);

            calls.Fail(nameof(calls.Flush), error, error, error, error);
            await WaitAsync(world, TimeSpan.FromSeconds(11));

            Assert.Equal(isReported, (await node.Health.SampleAsync()).Health.Fails(MachineRules.Stall));
            await WaitAsync(world, TimeSpan.FromSeconds(20));
            Assert.False((await node.Health.SampleAsync()).Health.Fails(MachineRules.Stall));
        });
        root.Delete(recursive: true);
    }

    private static async Task<GraftNode> StartAsync(MemoryCluster world, int size)
    {
        GraftNode first = await world.StartAsync("a");
        foreach (char name in "bc"[..(size - 1)])
        {
            await world.StartAsync($"{name}", "a");
        }

        Assert.True(await TryWriteAsync(first));
        await WaitAsync(world, TimeSpan.FromSeconds(10));
        return first;
    }

    private static async Task<bool> TryWriteAsync(GraftNode node)
    {
        try
        {
            await MemoryCluster.WriteAsync(node, "x");
            return true;
        }
        catch (GraftException)
        {
            return false;
        }
    }

    private static Task WaitAsync(MemoryCluster world, TimeSpan time) =>
        Task.Delay(time, world.World.Time, CancellationToken.None);
}
