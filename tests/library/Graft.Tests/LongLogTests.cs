using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests logs with more segments than one segment can list.</summary>
public sealed class LongLogTests
{
    private const int CommandBytes = 16_000;

    // Seeds 10029, 10122, 10147 and 10192 of the full-node simulation: 64 MiB of log in minimum-size segments, which
    // cannot hold a list of a thousand segments.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(64 << 20, 10_000)]
    [InlineData(1 << 20, 1_000_000)]
    public void Segment_count_is_bounded(long snapshotLogBytes, ulong trailingEntries) =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new CountingMachine();
            world.Configure = (_, options) =>
                (options.SegmentBytes, options.CommandBytesMax, options.SnapshotLogBytes, options.TrailingEntries) = (
                    64 << 10,
                    CommandBytes,
                    snapshotLogBytes,
                    trailingEntries
                );
            GraftNode node = await world.StartAsync("a");
            byte[] command = new byte[CommandBytes];
            for (int written = 0; written < 80 << 20; written += CommandBytes)
            {
                await node.Group().WriteAsync(command, default, CancellationToken.None);
            }

            // About 1,500 segments were written. The first snapshot is taken when their list fills a quarter of a
            // segment.
            Assert.InRange(world.Disks["a"].ListFiles("log").Count, 2, 500);
        });

    [Fact]
    public void A_few_large_entries_trigger_compaction() =>
        MemoryCluster.Play(async world =>
        {
            const int LogBytes = 2 << 20;
            world.Around = static (_, _) => new CountingMachine();
            world.Configure = static (_, options) => options.SnapshotLogBytes = LogBytes;
            byte[] command = new byte[100_000];

            // The second start finds an existing log and must know the size of its entries.
            for (int start = 0; start < 2; start++)
            {
                GraftNode node = await world.StartAsync("a");
                for (int written = 0; written < 10 * LogBytes; written += command.Length)
                {
                    await node.Group().WriteAsync(command, default, CancellationToken.None);
                }

                await node.Group().TakeSnapshotAsync();
                await MemoryCluster.WriteAsync(node, "lets the log go on");
                EntryPage oldest = await node.Group().ReadEntriesAsync(new LogIndex(1), cancellation: default);

                // Only the needed segments, the active one and spares remain.
                Assert.True(oldest.IsCut);
                Assert.InRange(world.Disks["a"].ListFiles("log").Count, 2, 8);
                await world.StopAsync("a");
            }
        });
}
