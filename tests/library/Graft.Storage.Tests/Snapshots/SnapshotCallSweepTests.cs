using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage.Tests.SimulatedDisks;

namespace Graft.Storage.Tests.Snapshots;

/// <summary>
/// Runs a scripted history of a snapshot store repeatedly, injecting a crash or fault into each disk call in turn.
/// </summary>
public sealed class SnapshotCallSweepTests
{
    /// <summary>
    /// Cuts power at each call, and checks all or many subsets of the pending writes, both complete and torn.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(JournalOrder.Ordered)]
    [InlineData(JournalOrder.Adversarial)]
    internal void Power_may_be_lost_in_any_call_with_any_subset_of_pending_writes(JournalOrder journal)
    {
        (long calls, long outcomes) = ForEachDeath(journal, Survivals.Of);

        Assert.True(calls > 100, $"{calls} calls");
        Assert.True(outcomes > 5 * calls, $"{outcomes} outcomes of {calls} calls");
    }

    [Fact]
    public void A_process_may_die_in_any_call() => ForEachDeath(JournalOrder.Ordered, _ => [after => after.Kill()]);

    /// <summary>
    /// A fault either fails the store permanently or has no effect. The next start finds all published snapshots.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(DiskFault.Fail)]
    [InlineData(DiskFault.NoSpace)]
    [InlineData(DiskFault.ShortRead)]
    internal void Any_call_may_go_wrong(DiskFault fault)
    {
        foreach (DiskCall call in Enum.GetValues<DiskCall>().Where(call => Applies(call, fault)))
        {
            for (long nth = 1; ; nth++)
            {
                var history = new SnapshotHistory(Disk(JournalOrder.Ordered));
                SimulatedDisk disk = history.Disk;
                disk.FailCall(call, nth, fault);
                Exception? failure = null;
                try
                {
                    history.Play();
                }
                catch (Exception failed) when (failed is StorageFailedException or DiskException or SnapshotException)
                {
                    failure = failed;
                }

                if (disk.Count(fault) == 0)
                {
                    Assert.Null(failure);
                    Assert.Empty(history.Warnings);
                    break;
                }

                string line = disk.TraceLines.Single(made => made.EndsWith($": {fault}", StringComparison.Ordinal));
                bool isFinal =
                    fault == DiskFault.Fail
                    && call is DiskCall.Write or DiskCall.Flush or DiskCall.FlushDirectory or DiskCall.SetLength;
                Assert.True(!isFinal || failure is StorageFailedException, $"{line}, and the store goes on");
                Assert.True(
                    call == DiskCall.Delete || history.Warnings.Count == 0,
                    $"{line}: {string.Join(' ', history.Warnings)}"
                );
                Assert.True(fault == DiskFault.Fail || failure is null, $"{line}: {failure}");
                foreach (
                    Action<SimulatedDisk> crash in (Action<SimulatedDisk>[])
                        [
                            after => after.Kill(),
                            after => after.Crash(CrashMode.LoseAll),
                            after => after.Crash(CrashMode.KeepAll),
                            after => after.Crash(CrashMode.Random),
                        ]
                )
                {
                    SimulatedDisk after = disk.Fork();
                    crash(after);
                    history.Judge(after, line);
                }
            }
        }
    }

    /// <summary>
    /// A lost sector is indistinguishable from a temporarily unreadable one, so the file is renamed rather than
    /// deleted.
    /// </summary>
    [Fact]
    public void An_unreadable_snapshot_is_quarantined_and_the_next_older_is_used()
    {
        var history = new SnapshotHistory(Disk(JournalOrder.Ordered));
        history.Play();
        SnapshotStore store = SnapshotStore.Open(history.Disk, Shelf.Cluster, [], Shelf.ChunkBytes);
        using (SnapshotWriter writer = store.Create(Shelf.Group, Shelf.At(20)))
        {
            writer.Write(Shelf.Content(40));
            writer.Complete();
        }

        history.Disk.MakeUnreadable(Shelf.PathOf(20), 120, 1);
        var warnings = new List<SnapshotWarning>();

        Assert.Equal(12UL, store.FindNewestValid(Shelf.Group, warnings)!.Last.Index.Value);
        Assert.Equal(Shelf.PathOf(20), Assert.Single(warnings).File);
        Assert.Contains($"{Shelf.PathOf(20)}.damaged", history.Disk.DurableFiles);
    }

    // Node simulator seed 95048: a group's only voter quarantined its newest snapshot after one failed read, and waited
    // forever for a peer to restore it.
    [Fact]
    public void A_transient_error_is_not_corruption()
    {
        var history = new SnapshotHistory(Disk(JournalOrder.Ordered));
        history.Play();
        SnapshotStore store = SnapshotStore.Open(history.Disk, Shelf.Cluster, [], Shelf.ChunkBytes);
        int answers = 0;
        for (int read = 1; read <= 4; read++)
        {
            var warnings = new List<SnapshotWarning>();
            history.Disk.FailCall(DiskCall.Read, read);
            try
            {
                Assert.Equal(12UL, store.FindNewestValid(Shelf.Group, warnings)!.Last.Index.Value);
                answers++;
            }
            catch (DiskException)
            {
                // This start fails, but the next one is unaffected.
            }

            Assert.Empty(warnings);
        }

        Assert.True(answers > 0, "Somebody has answered.");
    }

    private static (long Calls, long Outcomes) ForEachDeath(
        JournalOrder journal,
        Func<SimulatedDisk, IEnumerable<Action<SimulatedDisk>>> crashes
    )
    {
        long outcomes = 0;
        for (long call = 1; ; call++)
        {
            var history = new SnapshotHistory(Disk(journal));
            history.Disk.DieAtCall(call);
            try
            {
                history.Play();
                Assert.Empty(history.Warnings);
                return (call - 1, outcomes);
            }
            catch (ProcessDiedException) { }

            foreach (Action<SimulatedDisk> crash in crashes(history.Disk))
            {
                SimulatedDisk after = history.Disk.Fork();
                crash(after);
                history.Judge(after, $"call {call}, {history.Disk.TraceLines.Last()}");
                outcomes++;
            }
        }
    }

    private static SimulatedDisk Disk(JournalOrder journal) =>
        new(new SeededRandom(5), new SimulatedDiskOptions { Journal = journal, TraceLines = 10_000 });

    private static bool Applies(DiskCall call, DiskFault fault) =>
        fault switch
        {
            DiskFault.ShortRead => call == DiskCall.Read,
            DiskFault.NoSpace => call
                is DiskCall.CreateDirectory
                    or DiskCall.Create
                    or DiskCall.Rename
                    or DiskCall.Write
                    or DiskCall.SetLength,

            // Read failures quarantine the file, and are tested separately.
            _ => call != DiskCall.Read,
        };
}
