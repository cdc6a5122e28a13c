using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Run.Files.Tests;

/// <summary>
/// Runs random histories on replicas that restart at arbitrary points, and compares them with a simple model.
/// </summary>
[Trait("Tier", "All")]
public sealed class HistoryTests
{
    private const int Commands = 300;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7, 0)]
    [InlineData(9, 40)]
    [InlineData(12, 160)]
    [InlineData(8, 0, Traits = ["Tier", "All"])]
    [InlineData(10, 80, Traits = ["Tier", "All"])]
    [InlineData(11, 120, Traits = ["Tier", "All"])]
    public async Task All_replicas_match_the_model_across_restarts_and_snapshots(
        ulong seed,
        int switchAt = int.MaxValue
    )
    {
        var random = new SeededRandom(seed);
        var history = new PageHistory(random, Commands, switchAt);
        IDisk[] disks = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()];
        var copies = new List<PageCopy>();
        foreach (IDisk disk in disks)
        {
            copies.Add(await PageCopy.OpenAsync(history, disk, random.Next(2_000, 60_000)));
        }

        (int whole, int open) = (0, 0);
        while (copies.Exists(static copy => copy.Length < Commands))
        {
            int which = random.Next(0, copies.Count - 1);
            PageCopy copy = copies[which];
            int drawn = random.Next(0, 99);
            if (drawn < 10)
            {
                await copy.DisposeAsync();
                copies[which] = await PageCopy.OpenAsync(history, disks[which], random.Next(2_000, 60_000));
                Assert.Equal(copy.Length, copies[which].Length);
            }
            else if (drawn < 20 && copies.Find(other => other.Length > copy.Length) is { } other)
            {
                await copy.RestoreAsync(other);
                (whole, open) = history.IsWholeAt(other.Length) ? (whole + 1, open) : (whole, open + 1);
            }
            else if (copy.Length < Commands)
            {
                await copy.ApplyAsync(Math.Min(random.Next(1, 12), Commands - copy.Length));
            }

            await copies[which].CompareAsync();
        }

        UInt128 digest = await copies[0].DigestAsync();
        Assert.Equal(digest, await copies[1].DigestAsync());
        Assert.Equal(digest, await copies[2].DigestAsync());
        Assert.True(whole > 0 && open > 0, $"{whole} snapshots, {open} in the midst of transactions");
        foreach (PageCopy copy in copies)
        {
            await copy.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5, 150, Traits = ["Tier", "All"])]
    [InlineData(6, 220, Traits = ["Tier", "All"])]
    public async Task Power_loss_leaves_a_committed_state_and_log_replay_restores_the_rest(
        ulong seed,
        int switchAt = int.MaxValue
    )
    {
        var random = new SeededRandom(seed);
        var history = new PageHistory(random, Commands, switchAt);
        var disk = new SimulatedDisk(random.Fork());
        var losses = new List<(SimulatedDisk Disk, ulong Durable)>();
        await using PageCopy ahead = await PageCopy.OpenAsync(history, new MemoryDisk());
        await using (PageCopy copy = await PageCopy.OpenAsync(history, disk, 15_000))
        {
            disk.WhileStalled = () => losses.Add((disk.Fork(), copy.Machine.Durable.Value));
            disk.SetRate(DiskCall.Write, DiskFault.Stall, 200);
            disk.SetRate(DiskCall.Flush, DiskFault.Stall, 400);
            disk.SetRate(DiskCall.FlushDirectory, DiskFault.Stall, 400);
            while (copy.Length < Commands)
            {
                await copy.ApplyAsync(Math.Min(random.Next(1, 12), Commands - copy.Length));
                if (random.Chance(150))
                {
                    await copy.Machine.CheckpointAsync();
                }

                if (random.Chance(100) && copy.Length < Commands)
                {
                    int length = random.Next(copy.Length + 1, Math.Min(copy.Length + 30, Commands));
                    await ahead.ApplyAsync(length - ahead.Length);
                    await copy.RestoreAsync(ahead);
                }
            }

            disk.StopFaults();
        }

        Assert.InRange(losses.Count, 40, int.MaxValue);

        // The tree makes many more disk calls than the old store.
        int stride = switchAt == int.MaxValue ? 1 : losses.Count / TestTier.Size(20, 60);
        foreach ((SimulatedDisk left, ulong durable) in losses.Where((_, at) => at % stride == 0))
        {
            left.StopFaults();
            left.Crash(CrashMode.Drawn);

            // OpenAsync compares the replica with the model.
            await using PageCopy copy = await PageCopy.OpenAsync(history, left, 15_000);
            Assert.InRange((ulong)copy.Length, durable, (ulong)Commands);
            await copy.ApplyAsync(Commands - copy.Length);
            await copy.CompareAsync();
        }
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false, Traits = ["Tier", "All"])]
    [InlineData(3, true)]
    public async Task Power_loss_at_any_write_or_fsync_of_the_switch_leaves_a_state_that_reaches_the_same_digest(
        ulong seed,
        bool bySnapshot
    )
    {
        const int Before = 40;
        const int After = 50;
        var random = new SeededRandom(seed);
        var history = new PageHistory(random, After, Before);
        var disk = new SimulatedDisk(random.Fork());
        var losses = new List<SimulatedDisk>();
        await using PageCopy ahead = await PageCopy.OpenAsync(history, new MemoryDisk());
        await ahead.ApplyAsync(After);
        await using (PageCopy copy = await PageCopy.OpenAsync(history, disk))
        {
            await copy.ApplyAsync(Before);
            await copy.Machine.CheckpointAsync();
            disk.WhileStalled = () => losses.Add(disk.Fork());
            Array.ForEach([DiskCall.Write, DiskCall.Flush, DiskCall.FlushDirectory], call =>
                disk.SetRate(call, DiskFault.Stall, 1000)
            );

            await (bySnapshot ? copy.RestoreAsync(ahead) : copy.ApplyAsync(2));

            disk.StopFaults();
            Assert.Equal((2, 0), (copy.Machine.Rules, disk.ListFiles("").Count));
        }

        var rules = new SortedSet<int>();
        foreach (SimulatedDisk left in losses)
        {
            left.StopFaults();
            left.Crash(CrashMode.Drawn);
            await using PageCopy copy = await PageCopy.OpenAsync(history, left);
            rules.Add(copy.Machine.Rules);
            Assert.InRange(copy.Length, Before, After);
            await copy.ApplyAsync(After - copy.Length);
            Assert.Equal(await ahead.DigestAsync(), await copy.DigestAsync());
            Assert.Empty(left.ListFiles(""));
        }

        Assert.Equal([1, 2], rules);
    }

    [Fact]
    public async Task A_snapshot_from_before_the_switch_replaces_the_tree()
    {
        var history = new PageHistory(new SeededRandom(1), 60, switchAt: 40);
        var disk = new MemoryDisk();
        await using PageCopy early = await PageCopy.OpenAsync(history, new MemoryDisk());
        await early.ApplyAsync(30);
        await using (PageCopy late = await PageCopy.OpenAsync(history, disk))
        {
            await late.ApplyAsync(60);

            await late.RestoreAsync(early);
        }

        await using PageCopy reopened = await PageCopy.OpenAsync(history, disk);
        Assert.Equal((30, 1), (reopened.Length, reopened.Machine.Rules));
    }

    // The digest covers every stored byte, so a change here would make upgraded nodes diverge from the others.
    [Theory]
    [InlineData(int.MaxValue, "8CBBA6E7E4580F654A07BB6959D26D02")]
    [InlineData(50, "F93409113EFCA4ACC720020FE0D1EDBF")]
    public async Task The_digest_of_a_history_never_changes(int switchAt, string expected)
    {
        var history = new PageHistory(new SeededRandom(1), 150, switchAt);
        await using PageCopy copy = await PageCopy.OpenAsync(history, new MemoryDisk(), 1 << 20);

        await copy.ApplyAsync(150);

        Assert.Equal(expected, (await copy.DigestAsync()).ToString("X32", CultureInfo.InvariantCulture));
    }
}
