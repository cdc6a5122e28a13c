using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

public sealed class SkippedEntrySetTests
{
    private static readonly StoredEntry[] Log =
    [
        EntryLog.OpenSession(1, 10_000),
        EntryLog.Command(2, "a"),
        EntryLog.Command(3, "lethal", session: 1, sequence: 1),
        EntryLog.Command(4, "b"),
        EntryLog.Skip(5, 3),
        EntryLog.Command(6, "c"),
    ];

    [Fact]
    public void A_skipped_entry_stays_out_of_the_state_and_its_session() => WorldContext.Run(1, async world =>
        {
            var disk = new TestStateDisk();
            var harness = new ApplierHarness(world, new TestDiskMachine(disk));
            await harness.OpenAsync();
            harness.Applier.Submit(new SkipRequest(new LogIndex(3)));
            await harness.ApplyAsync(Log, 4, () => 4);

            // When the state is reopened between the entry and the skip decision, it must record whether the entry was
            // applied.
            harness = new ApplierHarness(world, new TestDiskMachine(disk));
            await harness.OpenAsync();
            await harness.ApplyAsync([.. Log, EntryLog.Command(7, "lethal", session: 1, sequence: 1)], 7, () => 3);

            Assert.Equal(["a", "b", "c"], disk.Committed.Lines);
            Assert.Equal(LogIndex.Zero, harness.Missed);
            Assert.Equal(RejectReason.Fenced, harness.Outcomes[7].Refusal);
        });

    [Fact]
    public void Skipping_an_already_applied_entry_is_reported() => WorldContext.Run(2, async world =>
        {
            var harness = new ApplierHarness(world, new TestMachine());
            await harness.ApplyAsync(Log, 4, () => 4);
            Assert.Equal(LogIndex.Zero, harness.Missed);

            await harness.ApplyAsync(Log, 6, () => 2);
            Assert.Equal(new LogIndex(3), harness.Missed);
        });

    [Fact]
    public void A_snapshot_records_skips_and_keeps_the_old_format_without_them()
    {
        var state = new SystemState();
        Assert.Equal(2U, BinaryPrimitives.ReadUInt32LittleEndian(state.Encode()));
        state.Skips.Add(new LogIndex(3));
        state.Skips.Add(new LogIndex(300));
        byte[] content = [.. state.Encode(), .. "the machine's"u8];
        Assert.Equal(3U, BinaryPrimitives.ReadUInt32LittleEndian(content));

        using var stream = new MemoryStream(content);
        var restored = new SystemState();
        restored.Skips.Add(new LogIndex(4));
        restored.Restore(stream);

        Assert.Equal([new LogIndex(3), new LogIndex(300)], restored.Skips.Entries);
        Assert.Equal("the machine's", new StreamReader(stream, Encoding.UTF8).ReadToEnd());
    }
}
