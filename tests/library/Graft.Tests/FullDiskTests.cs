using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Tests.Machines;

namespace Graft.Tests;

public sealed class FullDiskTests
{
    private static readonly string Large = new('x', 20_000);

    [Fact]
    [Trait("Tier", "All")]
    public void A_follower_whose_disk_is_full_heals_by_compacting_its_log() =>
        PlayOnFullDisk(
            async (cluster, follower, disk) =>
            {
                // Enough space for the snapshot, but not for a segment.
                disk.QuotaBytes = disk.UsedBytes + (200 << 10);
                await follower.Actor.TakeSnapshotAsync();

                await cluster.UntilAsync(() => !follower.Actor.IsDiskFull);
                await cluster.Leader.WriteAsync("behind it");
                await cluster.UntilAsync(() => Counter(follower) == Counter(cluster.Leader));
                Assert.NotNull(disk.QuotaBytes);
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_bootstrap_does_not_wait_for_a_full_disk()
    {
        List<Exception?> failures = [];
        for (long capacity = 0; capacity <= 1 << 20; capacity += 8 << 10)
        {
            MemoryCluster.Play(async cluster =>
            {
                var disk = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = capacity };
                cluster.Configure = static (_, options) =>
                    (options.SegmentBytes, options.CommandBytesMax) = (128 << 10, 30_000);
                cluster.ChangeSeams = (_, seams) =>
                    seams with
                    {
                        Disk = disk,
                        MeasureDisk = () => new DiskCapacity(capacity - disk.UsedBytes, capacity),
                    };
                long start = cluster.World.Time.GetTimestamp();

                Task starting = cluster.StartAsync("a");
                await Task.WhenAny(starting);

                failures.Add(starting.Exception);
                TimeSpan elapsed = cluster.World.Time.GetElapsedTime(start);
                Assert.True(elapsed.TotalSeconds < 10, $"{capacity} bytes: {elapsed}, {starting.Exception?.Message}");
            });
        }

        Assert.NotNull(failures[0]);
        Assert.Null(failures[^1]);
    }

    [Fact]
    public void An_in_memory_state_machine_keeps_writing_on_a_disk_smaller_than_its_snapshot_interval() =>
        MemoryCluster.Play(async cluster =>
        {
            const long Capacity = 2 << 20;
            var disk = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = Capacity };
            var machine = new CountingMachine();
            cluster.Around = (_, _) => machine;
            cluster.Configure = static (_, options) =>
                (options.SegmentBytes, options.CommandBytesMax) = (128 << 10, 30_000);
            cluster.ChangeSeams = (_, seams) =>
                seams with
                {
                    Disk = disk,
                    MeasureDisk = () => new DiskCapacity(Capacity - disk.UsedBytes, Capacity),
                };
            GraftNode node = await cluster.StartAsync("a");

            for (int i = 0; i < 300; i++)
            {
                await MemoryCluster.WriteAsync(node, Large);
                await cluster.World.DelayAsync(TimeSpan.FromMilliseconds(10));
            }

            Assert.Equal(300, machine.Count);
        });

    [Fact]
    public void An_in_memory_state_stops_growing_while_it_can_be_compacted_and_resumes_after_a_deletion() =>
        MemoryCluster.Play(async cluster =>
        {
            const long Capacity = 3 << 20;
            var disk = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = Capacity };
            cluster.Around = static (_, _) => new GrowingMachine();
            cluster.Configure = static (_, options) =>
                (options.SegmentBytes, options.CommandBytesMax) = (128 << 10, 30_000);
            cluster.ChangeSeams = (_, seams) =>
                seams with
                {
                    Disk = disk,
                    MeasureDisk = () => new DiskCapacity(Capacity - disk.UsedBytes, Capacity),
                };
            GraftNode node = await cluster.StartAsync("a");

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() => AddAsync(200));
            await MemoryCluster.WriteAsync(node, GrowingMachine.Clear);
            await cluster.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            await AddAsync(40);

            async Task AddAsync(int count)
            {
                for (int i = 0; i < count; i++)
                {
                    await MemoryCluster.WriteAsync(node, Large);
                    await cluster.World.DelayAsync(TimeSpan.FromMilliseconds(10));
                }
            }
        });

    [Fact]
    public void A_full_follower_resumes_once_there_is_space() =>
        PlayOnFullDisk(
            async (cluster, follower, disk) =>
            {
                disk.QuotaBytes = null;

                await cluster.UntilAsync(() => !follower.Actor.IsDiskFull);
                await cluster.Leader.WriteAsync("behind it");
                await cluster.UntilAsync(() => Counter(follower) == Counter(cluster.Leader));
                await follower.StopAsync();
                follower.Start(isFounder: false);
                await cluster.UntilAsync(() => Counter(follower) == Counter(cluster.Leader));
            }
        );

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_whose_disk_is_full_still_votes(bool staysFull) =>
        PlayOnFullDisk(
            async (cluster, follower, disk) =>
            {
                await cluster.DelayAsync(1000);
                TestNode leader = cluster.Leader;
                Assert.NotEqual(follower, leader);
                disk.QuotaBytes = staysFull ? disk.QuotaBytes : null;

                await leader.StopAsync();
                await cluster.UntilAsync(() =>
                    cluster.Nodes.Any(static node => node.IsRunning && node.Actor.View.Role == Role.Leader)
                );

                // The follower has no space for the entries committed without it. Once it does, the remaining nodes
                // form a write quorum again.
                disk.QuotaBytes = null;
                await cluster.Leader.WriteAsync("behind it");
                await cluster.UntilAsync(() =>
                    Counter(follower) == cluster.Nodes.Where(static node => node.IsRunning).Max(Counter)
                );
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_snapshot_from_the_leader_heals_a_follower_whose_disk_is_full() =>
        PlayOnFullDisk(
            async (cluster, follower, disk) =>
            {
                cluster.Isolate(follower);
                for (int i = 0; i < 10; i++)
                {
                    await cluster.Leader.WriteAsync(Large);
                }

                // The leader compacts away the entries that the follower is missing.
                await cluster.Leader.Actor.TakeSnapshotAsync();
                await cluster.Leader.WriteAsync("behind the snapshot");
                await cluster.DelayAsync(1000);
                Assert.True(follower.Actor.LacksSpace);

                disk.QuotaBytes = disk.UsedBytes + (200 << 10);
                cluster.Isolate(follower, isCut: false);

                await cluster.UntilAsync(() => Counter(follower) == Counter(cluster.Leader));
                Assert.NotNull(disk.QuotaBytes);
            }
        );

    [Fact]
    public void A_leader_whose_log_disk_is_full_hands_over_leadership() => TestCluster.Play(3, async cluster =>
        {
            var disk = new SimulatedDisk(new SeededRandom(1));
            cluster.Nodes[0].Disk = disk;
            await cluster.StartAllAsync();
            await cluster.DelayAsync(1000);
            TestNode full = cluster.Leader;
            Assert.Equal(cluster.Nodes[0], full);
            disk.QuotaBytes = disk.UsedBytes;

            while (!full.Actor.IsDiskFull)
            {
                await full.WriteAsync(Large);
            }

            await cluster.UntilAsync(() =>
                cluster.Nodes.Any(node => node != full && node.Actor.View.Role == Role.Leader)
            );
            Assert.False(full.Actor.LacksSpace);
            await cluster.Leader.WriteAsync("by another");
        });

    [Fact]
    public void Elections_and_reads_work_with_all_disks_full() =>
        TestCluster.Play(
            3,
            async cluster =>
            {
                SimulatedDisk[] disks =
                [
                    .. cluster.Nodes.Select(static (_, i) => new SimulatedDisk(new SeededRandom((ulong)i + 1))),
                ];
                foreach ((int i, TestNode node) in cluster.Nodes.Index())
                {
                    (node.Disk, node.Machines) = (disks[i], () => new CountingMachine());
                }

                await cluster.StartAllAsync();
                await cluster.DelayAsync(1000);
                foreach (SimulatedDisk disk in disks)
                {
                    disk.QuotaBytes = disk.UsedBytes;
                }

                int confirmed = 0;
                while (!cluster.Nodes.Any(static node => node.Actor.IsDiskFull))
                {
                    await cluster.Leader.WriteAsync(Large);
                    confirmed++;
                }

                await cluster.DelayAsync(1000);
                for (int change = 0; change < 3; change++)
                {
                    TestNode leader = cluster.Leader;
                    await leader.StopAsync();
                    await cluster.UntilAsync(() =>
                        cluster.Nodes.Any(static node => node.IsRunning && node.Actor.View.Role == Role.Leader)
                    );

                    await cluster.Leader.ReadAsync(ReadConsistency.Linearizable);
                    Assert.Equal(confirmed, Counter(cluster.Leader));
                    leader.Start(isFounder: false);
                    await cluster.DelayAsync(5000);
                }
            },
            settings: new GroupSettings { TrailingEntries = 0 }
        );

    // Seed 30219 of the full-node simulation.
    [Fact]
    public void A_full_and_slow_disk_causes_no_busy_loop() =>
        PlayOnFullDisk(
            async (cluster, follower, _) =>
            {
                follower.FlushTime = TimeSpan.FromMilliseconds(1300);
                await cluster.Leader.WriteAsync(Large);
                long before = cluster.World.Steps;

                await cluster.DelayAsync(3000);

                Assert.InRange(cluster.World.Steps - before, 0, 20_000);
            }
        );

    [Fact]
    public void A_leader_whose_state_disk_is_full_hands_over() =>
        PlayWithStates(
            async (cluster, machines) =>
            {
                TestNode full = cluster.Leader;
                machines(full).IsDiskFull = true;

                await cluster.UntilAsync(() =>
                    cluster.Nodes.Any(node => node != full && node.Actor.View.Role == Role.Leader)
                );

                await cluster.Leader.WriteAsync("by another");
                Assert.True(full.Actor.IsDiskFull);
                await cluster.UntilAsync(() => machines(full).Calls.Count == 1);
            }
        );

    [Fact]
    public void Writes_are_rejected_while_all_state_disks_are_full() =>
        PlayWithStates(
            async (cluster, machines) =>
            {
                foreach (TestNode node in cluster.Nodes)
                {
                    machines(node).IsDiskFull = true;
                }

                await cluster.UntilAsync(() => cluster.Nodes.All(static node => node.Actor.IsDiskFull));
                await cluster.DelayAsync(3000);
                RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                    cluster.Leader.WriteAsync("x")
                );
                Assert.Equal(RejectReason.DiskFull, refused.Reason);
                await cluster.Leader.WriteAsync("delete x");

                foreach (TestNode node in cluster.Nodes)
                {
                    machines(node).IsDiskFull = false;
                }

                await cluster.UntilAsync(() => !cluster.Nodes.Any(static node => node.Actor.IsDiskFull));
                await cluster.Leader.WriteAsync("y");
            }
        );

    private static void PlayWithStates(Func<TestCluster, Func<TestNode, TestDiskMachine>, Task> story) =>
        TestCluster.Play(3, async cluster =>
        {
            foreach (TestNode node in cluster.Nodes)
            {
                node.Machines = () => new TestDiskMachine(new TestStateDisk());
            }

            await cluster.StartAllAsync();
            await cluster.UntilLeaderAsync();
            await story(cluster, static node => (TestDiskMachine)node.MachineMade!);
        });

    private static void PlayOnFullDisk(Func<TestCluster, TestNode, SimulatedDisk, Task> story) =>
        TestCluster.Play(
            3,
            async cluster =>
            {
                var disk = new SimulatedDisk(new SeededRandom(1));
                TestNode follower = cluster.Nodes[1];
                follower.Disk = disk;
                foreach (TestNode node in cluster.Nodes)
                {
                    node.Machines = () => new CountingMachine();
                }

                await cluster.StartAllAsync();
                await cluster.DelayAsync(1000);
                disk.QuotaBytes = disk.UsedBytes;
                while (!follower.Actor.LacksSpace)
                {
                    await cluster.Leader.WriteAsync(Large);
                }

                // More entries arrive and queue up after the failed write.
                for (int i = 0; i < 10; i++)
                {
                    await cluster.Leader.WriteAsync(Large);
                }

                Assert.True(follower.Actor.IsDiskFull);
                await story(cluster, follower, disk);
            },
            settings: new GroupSettings { TrailingEntries = 0 }
        );

    private static int Counter(TestNode node) => ((CountingMachine)node.MachineMade!).Count;
}
