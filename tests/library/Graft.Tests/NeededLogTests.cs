using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests retention of log entries that an external consumer still needs.</summary>
public sealed class NeededLogTests
{
    private const int CommandBytes = 16_000;

    [Fact]
    public void Retained_entries_survive_snapshots_and_restarts() =>
        MemoryCluster.Play(async world =>
        {
            var needed = new LogIndex(5);
            world.TrailingEntries = 0;
            world.NeedsAbove = _ => needed;
            GraftNode node = await world.StartAsync("a");
            await WriteAndCutAsync(node);

            await world.StopAsync("a");
            node = await world.StartAsync("a");
            await WriteAndCutAsync(node);
            EntryPage kept = await node.Group().ReadEntriesAsync(needed.Next, cancellation: default);
            EntryPage let = await node.Group().ReadEntriesAsync(needed, cancellation: default);

            Assert.Equal(needed.Next, kept.Entries[0].Id.Index);
            Assert.True(let.IsCut);

            needed = new LogIndex(12);
            await WriteAndCutAsync(node);
            Assert.True((await node.Group().ReadEntriesAsync(new LogIndex(12), cancellation: default)).IsCut);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void The_segment_limit_overrides_log_retention() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new CountingMachine();
            world.NeedsAbove = static _ => default;
            world.Configure = static (_, options) =>
                (options.SegmentBytes, options.CommandBytesMax) = (64 << 10, CommandBytes);
            GraftNode node = await world.StartAsync("a");
            byte[] command = new byte[CommandBytes];

            for (int written = 0; written < 80 << 20; written += CommandBytes)
            {
                await node.Group().WriteAsync(command, default, CancellationToken.None);
            }

            Assert.InRange(world.Disks["a"].ListFiles("log").Count, 2, 500);
        });

    [Fact]
    public void The_newest_snapshot_can_be_read() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(node, "one");
            EntryId last = await node.Group().TakeSnapshotAsync();

            using SnapshotReader? snapshot = await node.Group().OpenSnapshotAsync();

            Assert.Equal(last, snapshot?.Snapshot.Last);
        });

    private static async Task WriteAndCutAsync(GraftNode node)
    {
        for (int i = 0; i < 10; i++)
        {
            await MemoryCluster.WriteAsync(node, "more");
        }

        await node.Group().TakeSnapshotAsync();
    }
}
