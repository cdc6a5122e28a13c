using System.Globalization;
using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

public sealed class ApplyCrashMarkerTests
{
    private const ulong Program = 7;
    private const int Entries = 8;

    private static readonly StoredEntry[] Log =
    [
        .. Enumerable.Range(1, Entries).Select(static i => EntryLog.Command((ulong)i, $"{i}")),
    ];
    private static readonly string File = ApplyCrashMarker.PathOf(TestCluster.Group);

    public static TheoryData<ulong> Seeds { get; } = [.. Enumerable.Range(1, 20).Select(static seed => (ulong)seed)];

    // Kills the process at random points: between entries, during one, before the first and after the last.
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Only_an_entry_that_crashed_three_times_in_a_row_is_held(ulong seed) =>
        WorldContext.Run(seed, async world =>
        {
            var random = new SeededRandom(seed);
            var disk = new MemoryDisk();
            (int entry, int times) = (0, 0);
            int held = 0;
            for (int life = 0; life < 150; life++)
            {
                ApplyCrashMarker note = Open(disk);
                Assert.Equal(times == 3 ? EntryId.Of(1, (ulong)entry) : EntryId.Zero, note.Held);
                if (times == 3)
                {
                    Assert.Equal(note.Held, Open(disk).Held);
                    disk.Delete(File);
                    (entry, times, held) = (0, 0, held + 1);
                    continue;
                }

                int end = random.Next(0, 4);
                if (end > 0 || random.Chance(500))
                {
                    await LiveAsync(world, note, end);
                    (entry, times) =
                        end == 0 ? (0, 0)
                        : end == entry ? (entry, times + 1)
                        : (end, 1);
                }
                else
                {
                    // The process exited without applying any entry.
                    (entry, times) = (0, 0);
                }
            }

            Assert.True(held > 0, "Three in succession were drawn");
        });

    [Fact]
    public void No_marker_is_written_after_a_clean_shutdown() => WorldContext.Run(1, async world =>
        {
            var disk = new MemoryDisk();
            var machine = new TestMachine();
            var note = new ApplyCrashMarker(disk, TestCluster.Group, Program, logEnd: null, now: 0);
            var harness = new ApplierHarness(world, machine, note: note);
            await harness.ApplyAsync(Log, Entries, () => 3);

            Assert.Equal(Entries, machine.Applied.Count);
            Assert.Empty(disk.ListFiles(""));
        });

    [Fact]
    public void The_marker_is_removed_well_past_the_old_end_of_the_log() => WorldContext.Run(2, async world =>
        {
            var disk = new MemoryDisk();
            ApplyCrashMarker note = Open(disk);
            var harness = new ApplierHarness(world, new TestMachine(), note: note);
            StoredEntry[] log = [.. Enumerable.Range(1, 1100).Select(static i => EntryLog.Command((ulong)i, $"{i}"))];

            await harness.ApplyAsync(log, 900, () => 300);
            Assert.True(note.IsWatching);
            Assert.Equal([File], disk.ListFiles(""));

            await harness.ApplyAsync(log, 1100, () => 300);
            Assert.False(note.IsWatching);
            Assert.Empty(disk.ListFiles(""));
        });

    [Fact]
    public void A_different_build_retries_the_entry() => WorldContext.Run(3, async world =>
        {
            var disk = new MemoryDisk();
            await EndThriceAsync(world, disk);

            var note = new ApplyCrashMarker(disk, TestCluster.Group, Program + 1, new LogIndex(Entries), now: 0);
            Assert.Equal(EntryId.Zero, note.Held);
        });

    [Fact]
    public void A_stop_during_apply_does_not_count_as_a_crash() => WorldContext.Run(4, async world =>
        {
            var disk = new MemoryDisk();
            for (int life = 0; life < 4; life++)
            {
                ApplyCrashMarker note = Open(disk);
                Assert.Equal(EntryId.Zero, note.Held);
                ApplierHarness harness = await LiveAsync(world, note, 3);
                harness.Applier.Stop();
                harness.Applier.Abandon();
            }
        });

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(68)]
    public void A_torn_marker_holds_no_entry(int length) => WorldContext.Run(5, async world =>
        {
            var disk = new MemoryDisk();
            await EndThriceAsync(world, disk);
            using (IDiskFile file = disk.Open(File, DiskAccess.ReadWrite))
            {
                file.SetLength(length);
                file.Write([0xAA], Math.Max(0, length - 20));
            }

            Assert.Equal(EntryId.Zero, Open(disk).Held);
        });

    // Applied but uncommitted changes are lost with the process, so a crash during the commit must identify its entry
    // too.
    [Fact]
    public void After_a_second_crash_a_state_on_disk_is_committed_entry_by_entry() => WorldContext.Run(6, async world =>
        {
            StoredEntry[] log = [.. Enumerable.Range(1, Entries).Select(static i => EntryLog.Command((ulong)i, "c"))];
            var disk = new MemoryDisk();
            var state = new TestStateDisk();
            await ApplyAsync(state);
            Assert.Equal(1, state.Commits);

            state = new TestStateDisk();
            await ApplyAsync(state);
            Assert.Equal(Entries, state.Commits);

            async Task ApplyAsync(TestStateDisk on)
            {
                var harness = new ApplierHarness(
                    world,
                    new TestDiskMachine(on) { LeavesOpen = true },
                    note: Open(disk)
                );
                await harness.OpenAsync();
                await harness.ApplyAsync(log, Entries, () => Entries);
                harness.Kill();
            }
        });

    [Fact]
    public void A_suspected_entry_waits_twice_as_long_as_a_process_lived() => WorldContext.Run(7, async world =>
        {
            var disk = new MemoryDisk();
            await LiveAsync(world, Open(disk), 3);
            ApplyCrashMarker second = Open(disk, TimeSpan.FromHours(1));
            Assert.Equal(EntryId.Zero, second.Suspected);
            await LiveAsync(world, second, 3);

            ApplyCrashMarker next = Open(disk, TimeSpan.FromHours(1) + TimeSpan.FromSeconds(4));
            Assert.Equal((EntryId.Of(1, 3), TimeSpan.FromSeconds(8)), (next.Suspected, next.Trial));

            Assert.Equal(EntryId.Zero, Open(disk, TimeSpan.FromHours(2)).Suspected);
        });

    private static async Task EndThriceAsync(WorldContext world, MemoryDisk disk)
    {
        for (int life = 0; life < 3; life++)
        {
            await LiveAsync(world, Open(disk), 3);
        }

        Assert.Equal(EntryId.Of(1, 3), Open(disk).Held);
    }

    private static ApplyCrashMarker Open(MemoryDisk disk, TimeSpan at = default) =>
        new(disk, TestCluster.Group, Program, new LogIndex(Entries), at.Ticks);

    /// <summary>Applies the log until an entry crashes the process, or to the end if there is no such entry.</summary>
    private static async Task<ApplierHarness> LiveAsync(WorldContext world, ApplyCrashMarker note, int lethal)
    {
        var machine = new MortalMachine(new TestMachine(), command =>
            command == lethal.ToString(CultureInfo.InvariantCulture)
        );
        var harness = new ApplierHarness(world, machine, note: note);
        var work = new ApplyWork();
        work.Entries.AddRange(Log);
        harness.Applier.Submit(work);
        await world.UntilAsync(() => machine.IsDead || harness.Outcomes.Count == Entries, "it has lived");
        Assert.Equal(lethal > 0, machine.IsDead);
        harness.Kill();
        return harness;
    }
}
