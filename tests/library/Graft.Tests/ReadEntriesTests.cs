using Graft.Consensus;

namespace Graft.Tests;

public sealed class ReadEntriesTests
{
    [Fact]
    public void Every_node_has_the_same_bytes_in_portions_of_any_size() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            for (int i = 0; i < 20; i++)
            {
                await MemoryCluster.WriteAsync(world.Leader, new string('x', 100));
            }

            LogIndex last = world.Leader.Group().Applied;
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(node => node.Group().Applied >= last),
                "all nodes have all"
            );
            var copies = new List<string>();
            foreach (GraftNode node in world.Nodes.Values)
            {
                EntryPage all = await ReadAsync(node, new LogIndex(1));
                Assert.Equal(last, all.Committed);
                Assert.Equal(last, all.Entries[^1].Id.Index);
                Assert.All(all.Entries, static entry => Assert.True(entry.IsIntact));
                copies.Add(
                    string.Join(
                        '\n',
                        all.Entries.Select(static entry =>
                            $"{entry.Id} {entry.Kind} {entry.Checksum} {Convert.ToHexString(entry.Payload.Span)}"
                        )
                    )
                );

                EntryPage some = await ReadAsync(node, last.Previous, bytesMax: 150);
                Assert.Equal(last.Previous, Assert.Single(some.Entries).Id.Index);
                Assert.Equal(last, some.Committed);
            }

            Assert.Single(copies.Distinct(StringComparer.Ordinal));
        });

    [Fact]
    public void Compacted_entries_are_reported_as_cut_and_future_ones_are_not() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            GraftNode node = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(node, "one");
            EntryId cut = await node.Group().TakeSnapshotAsync();
            await MemoryCluster.WriteAsync(node, "two");

            Assert.True((await ReadAsync(node, cut.Index)).IsCut);
            EntryPage rest = await ReadAsync(node, cut.Index.Next);
            Assert.False(rest.IsCut);
            EntryPage none = await ReadAsync(node, rest.Entries[^1].Id.Index.Next);
            Assert.Empty(none.Entries);
            Assert.False(none.IsCut);
        });

    /// <summary>
    /// Until then, the on-disk log may hold a different entry at that index, which this one will replace.
    /// </summary>
    [Fact]
    public void A_node_gives_no_entry_that_is_not_on_its_own_disk_yet() =>
        MemoryCluster.Play(async world =>
        {
            TimeSpan slow = TimeSpan.Zero;
            world.FlushTime = name => name == "c" ? slow : TimeSpan.Zero;
            await world.StartThreeAsync();
            await world.World.UntilAsync(() => !world.Nodes["c"].Group().IsLeader, "another one leads");
            slow = TimeSpan.FromSeconds(2);
            await MemoryCluster.WriteAsync(world.Leader, "one");
            LogIndex written = world.Leader.Group().Applied;
            await world.World.UntilAsync(() => world.Nodes["c"].Group().Applied >= written, "it has applied the entry");

            EntryPage early = await ReadAsync(world.Nodes["c"], written);
            Assert.Empty(early.Entries);
            Assert.False(early.IsCut);

            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.Equal(written, (await ReadAsync(world.Nodes["c"], written)).Entries[0].Id.Index);
        });

    private static Task<EntryPage> ReadAsync(GraftNode node, LogIndex first, int bytesMax = 1 << 20) =>
        node.Group().ReadEntriesAsync(first, bytesMax, CancellationToken.None);
}
