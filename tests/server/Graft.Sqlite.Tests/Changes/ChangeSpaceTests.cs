namespace Graft.Sqlite.Tests;

/// <summary>Tests that retained row changes give up their disk space. Sizes are in units of the test cluster.</summary>
[Trait("Tier", "All")]
public sealed class ChangeSpaceTests
{
    private static readonly CancellationToken None = CancellationToken.None;

    [Theory]
    [InlineData(new[] { 400 })]
    [InlineData(new[] { 4000, 400, 400 })]
    public void No_write_is_rejected_because_of_changes_that_no_webhook_needs(int[] disks) =>
        Play(disks, static async cluster =>
        {
            await cluster.OverwriteAsync(4, 2, totalUnits: 60);

            for (int i = 0; i < 10; i++)
            {
                await cluster.Database.InTransactionAsync(
                    static each => each.ExecuteAsync(TestDatabase.Request(FiniteDiskCluster.Insert(2)), None),
                    attemptsMax: 1,
                    cancellation: None
                );
            }

            Assert.InRange((await RetainedAsync(cluster)).Bytes / FiniteDiskCluster.Unit, 20, 90);
        });

    [Fact]
    public void An_idle_database_stops_reporting_low_disk_space_and_keeps_most_changes() =>
        Play([400], static async cluster =>
        {
            await cluster.OverwriteAsync(4, 1, totalUnits: 36);
            long before = (await RetainedAsync(cluster)).Bytes;

            cluster.Disks["a"].QuotaBytes = 360 * FiniteDiskCluster.Unit;
            await cluster.WaitAsync(30);

            Assert.InRange((await RetainedAsync(cluster)).Bytes, before / 2, before - 1);
            Assert.False((await cluster.Database.Group.StatusAsync()).Disk.IsFull);
        });

    [Fact]
    public void A_write_that_cannot_fit_deletes_no_changes() => Play([400], static async cluster =>
        {
            await cluster.OverwriteAsync(4, 2, totalUnits: 6);
            ChangeStatistics before = await RetainedAsync(cluster);

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() =>
                cluster.WriteAsync(FiniteDiskCluster.Insert(60))
            );

            Assert.Matches("would grow.*retained row changes.*graft configuration set changes=", full.Message);
            Assert.Equal(before, await RetainedAsync(cluster));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_webhooks_changes_are_kept_until_the_advice_in_the_error_is_followed(bool removes) =>
        Play([400], async cluster =>
        {
            await cluster.OverwriteAsync(4, 2, totalUnits: 6);
            var paused = new WebhookProgress((await RetainedAsync(cluster)).NewestPosition) { IsSuspended = true };
            var webhook = new Webhook("search", "id", "https://example.invalid", [], "c2VjcmV0") { Progress = paused };
            await ChangeAsync(cluster, new WebhookChange.Put(webhook));

            await Assert.ThrowsAsync<RejectedException>(() => cluster.OverwriteAsync(4, 2, totalUnits: 60));
            ChangeStatistics kept = await RetainedAsync(cluster);
            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() =>
                cluster.OverwriteAsync(4, 2, totalUnits: 10)
            );

            Assert.InRange(kept.OldestPosition, 1, paused.Position);
            Assert.Matches("retained row changes.*'graft webhook remove search' or .*changes=", full.Message);
            await (
                removes
                    ? ChangeAsync(cluster, new WebhookChange.Remove("search"))
                    : cluster
                        .Database.SetChangeRetentionAsync(
                            ChangeRetention.Default with
                            {
                                Bytes = kept.Bytes / 2,
                            },
                            default,
                            None
                        )
                        .AsTask()
            );
            await cluster.OverwriteAsync(4, 2, totalUnits: 10);
        });

    [Theory]
    [InlineData(10, 0, true, true)]
    [InlineData(9, 0, true, false)]
    [InlineData(9, 0, false, true)]
    [InlineData(8, 9, false, false)]
    [InlineData(9, 10, false, true)]
    public void A_webhook_that_has_lost_changes_holds_none_back(long position, long failed, bool isPaused, bool holds)
    {
        var progress = new WebhookProgress(position) { FailedPosition = failed, IsSuspended = isPaused };
        var webhook = new Webhook("w", "id", "", [], "") { Progress = progress };

        Assert.Equal(holds, ChangeTrim.FindSlowest([webhook], oldest: 10) is not null);
    }

    private static void Play(int[] disks, Func<FiniteDiskCluster, Task> story) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, disks, async cluster =>
        {
            await cluster.WaitAsync(10);
            await cluster.FillAsync(4);
            await cluster.Database.SetChangeRetentionAsync(ChangeRetention.Default, default, None);
            await story(cluster);
        });

    private static async Task ChangeAsync(FiniteDiskCluster cluster, WebhookChange change)
    {
        WriteResult written = await cluster.Database.Group.WriteAsync(WebhookCodec.Encode(change), default, None);
        Assert.Null(SqlWire.DecodeAnswer(written.Answer).FirstFailure);
    }

    private static async Task<ChangeStatistics> RetainedAsync(FiniteDiskCluster cluster)
    {
        await cluster.WaitAsync(3);
        return cluster.Database.Machine.ChangeStatistics!;
    }
}
