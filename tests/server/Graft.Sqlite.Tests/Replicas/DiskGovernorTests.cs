using System.IO.Compression;
using System.IO.Pipelines;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the disk space of quorums, backups and loads. Sizes are in units of the test cluster.</summary>
[Trait("Tier", "All")]
public sealed class DiskGovernorTests
{
    private const int Unit = FiniteDiskCluster.Unit;

    private static readonly CancellationToken None = CancellationToken.None;

    [Fact]
    public void A_node_on_a_large_disk_stays_within_six_times_its_database() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [40_000], static async cluster =>
        {
            await cluster.FillAsync(100);

            for (int i = 0; i < 30; i++)
            {
                await cluster.OverwriteAsync(100, 4, totalUnits: 20);

                // The sixth share is for the snapshot that is being written.
                Assert.InRange(cluster.Disks["a"].UsedBytes, 0, ((5 * 100) + 66) * Unit);
            }
        });

    [Fact]
    public void A_load_fits_on_a_disk_that_is_too_small_for_four_copies()
    {
        const int Units = 1100;
        using var packed = new MemoryStream();
        string path = Path.Join(Path.GetTempPath(), Path.GetRandomFileName());
        DatabaseFile.Make(path, $"CREATE TABLE t(v); {FiniteDiskCluster.Insert(Units)}");
        using (var file = new FileStream(path, new FileStreamOptions { Options = FileOptions.DeleteOnClose }))
        using (var gzip = new GZipStream(packed, CompressionLevel.NoCompression, leaveOpen: true))
        {
            file.CopyTo(gzip);
        }

        // The node decompresses the file to its own disk, as it would buffer an upload.
        FiniteDiskCluster.Play(
            ReplicationMode.Effects,
            [(4 * Units) - 1],
            async cluster =>
            {
                packed.Position = 0;
                SqlWritten loaded = await cluster.Database.LoadAsync(packed, TimeSpan.FromHours(1), null, None);

                Assert.Null(loaded.Answer.Refusal);
            },
            static options =>
                (options.SegmentBytes, options.CommandBytesMax, options.LogCacheBytes) = (
                    140 * Unit,
                    34 * Unit,
                    320 * Unit
                )
        );
    }

    [Theory]
    [InlineData(4)]
    [InlineData(150)]
    public void Growth_is_rejected_if_the_followers_could_not_compact_it(int insert) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [4000, 400, 400], async cluster =>
        {
            await cluster.WaitAsync(10);
            await cluster.FillAsync(32);

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(async () =>
            {
                for (int added = 0; added < 100; added += insert)
                {
                    await cluster.WriteAsync(FiniteDiskCluster.Insert(insert));
                }
            });

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            Assert.Matches("which a quorum needs.*Disk usage: .*log ", full.Message);
            await cluster.OverwriteAsync(32, 4, totalUnits: 100);
            await cluster.World.StopAsync("b");
            cluster.LeaveFree("c", 4000);
            await cluster.WaitAsync(1);
            await cluster.WriteAsync(FiniteDiskCluster.Insert(insert));
        });

    [Theory]
    [InlineData(100, 100, 600)]
    [InlineData(40, 120, 600)]
    public void A_follower_catches_up_from_a_snapshot_without_filling_its_disk(int before, int after, int disk) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [disk, disk, disk], async cluster =>
        {
            await cluster.WaitAsync(10);
            await cluster.FillAsync(before);
            await cluster.OverwriteAsync(before, 4, totalUnits: 100);
            await cluster.World.StopAsync("c");
            for (int size = before; size < after; size += 5)
            {
                await cluster.WriteAsync(FiniteDiskCluster.Insert(5));
            }

            await cluster.OverwriteAsync(before, 4, totalUnits: 100);
            await cluster.Database.Group.TakeSnapshotAsync();
            await cluster.OverwriteAsync(before, 4, totalUnits: 40);

            // Three copies, an empty log and the reserve.
            cluster.Disks["c"].QuotaBytes = (before + (2 * after) + 140) * Unit;

            await cluster.World.StartAsync("c");
            await cluster.WaitAsync(10);
            cluster.Disks["c"].QuotaBytes = disk * Unit;
            await cluster.World.StopAsync("b");

            await cluster.OverwriteAsync(before, 4, totalUnits: 40);
            Assert.Null(cluster.World.Nodes["c"].Group().View.Halted);
            Assert.False((await cluster.World.Nodes["c"].Group().StatusAsync()).Disk.IsFull);
        });

    [Fact]
    public void A_full_disk_accepts_a_transaction_that_only_deletes() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], static async cluster =>
        {
            await cluster.FillAsync(8);
            cluster.LeaveFree("a", 10);
            await cluster.WaitAsync(10);
            await Assert.ThrowsAsync<RejectedException>(() => cluster.WriteAsync("INSERT INTO other VALUES (1)"));

            await cluster.Database.InTransactionAsync(
                static each => each.ExecuteAsync(TestDatabase.Request("DELETE FROM other"), None),
                attemptsMax: 1,
                cancellation: None
            );
        });

    [Fact]
    public void Vacuum_waits_for_reclaiming_and_is_otherwise_rejected_with_the_space_that_it_needs() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [440], static async cluster =>
        {
            await cluster.FillAsync(60);
            await cluster.OverwriteAsync(60, 4, totalUnits: 60);
            await cluster.WriteAsync("VACUUM");
            await cluster.WriteAsync(FiniteDiskCluster.Insert(30));

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() => cluster.WriteAsync("VACUUM"));

            Assert.Matches(@"needs 4\.\d MB of disk space.*Disk usage: .*data 1\.\d MB", full.Message);
        });

    [Fact]
    public void Writes_continue_during_a_stalled_backup_on_a_disk_of_the_documented_size() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [(4 * 120) + 200], static async cluster =>
        {
            await cluster.FillAsync(120);
            await cluster.OverwriteAsync(120, 4, totalUnits: 40);
            var pipe = new Pipe(
                new PipeOptions(readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline)
            );
            Task backup = cluster.Database.Machine.BackupAsync(pipe.Writer.AsStream(), cancellation: None).AsTask();
            await cluster.WaitAsync(2);

            await cluster.OverwriteAsync(120, 2, totalUnits: 100);
            await cluster.WriteAsync(FiniteDiskCluster.Insert(2));

            Assert.False(backup.IsCompleted);
            await pipe.Reader.CompleteAsync();
            await backup;
        });

    [Fact]
    public void A_stalled_backup_is_canceled_if_writes_need_its_space() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [400], static async cluster =>
        {
            await cluster.FillAsync(80);
            var pipe = new Pipe(
                new PipeOptions(readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline)
            );
            Task backup = cluster.Database.Machine.BackupAsync(pipe.Writer.AsStream(), cancellation: None).AsTask();
            await cluster.WaitAsync(30);
            Assert.False(backup.IsCompleted);

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() =>
                cluster.WriteAsync("INSERT INTO other VALUES (1)")
            );
            await cluster.WaitAsync(1);

            Assert.Contains("backups 1.", full.Message, StringComparison.Ordinal);
            await cluster.WriteAsync("INSERT INTO other VALUES (1)");
            await Assert.ThrowsAsync<QueryFailedException>(() => backup);
        });
}
