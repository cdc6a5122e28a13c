using Graft.Consensus;

namespace Graft.Sqlite.Tests;

public sealed class AbandonedUploadTests
{
    private static readonly CancellationToken None = CancellationToken.None;

    private static readonly byte[] Request = SqlWire.Encode(
        TestDatabase.Request("INSERT INTO other VALUES (?)", SqlValue.FromBlob(new byte[30_000]))
    );

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void Writes_resume_after_incomplete_requests_have_filled_the_disk(bool restarts) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [300], async cluster =>
        {
            await cluster.FillAsync(4);
            await FillWithAsync(cluster, _ => SendPartsAsync(cluster));
            if (restarts)
            {
                await cluster.World.StopAsync("a");
                await cluster.World.StartAsync("a");
                await cluster.Database.AgreeAsync(cancellation: None);
            }

            await cluster.WaitAsync(45);

            await cluster.WriteAsync(FiniteDiskCluster.Insert(8));
        });

    [Fact]
    public void Writes_resume_once_an_upload_that_filled_the_disk_has_expired() =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [300], static async cluster =>
        {
            byte[] hash = new byte[32];
            await cluster.FillAsync(4);
            await SendAsync(cluster, Upload.EncodeBegin(new Upload(hash, 100 << 20, 60)));
            await FillWithAsync(cluster, i =>
                SendAsync(cluster, Upload.EncodePiece(hash, i * Request.Length, Request))
            );

            await cluster.WaitAsync(80);

            await cluster.WriteAsync(FiniteDiskCluster.Insert(8));
        });

    [Theory]
    [InlineData(590, false)]
    [InlineData(630, true)]
    public void With_enough_space_the_parts_are_kept_for_ten_minutes(int seconds, bool isDiscarded) =>
        FiniteDiskCluster.Play(ReplicationMode.Effects, [4000], async cluster =>
        {
            await cluster.FillAsync(4);
            LogIndex begin = await SendPartsAsync(cluster);

            await cluster.WaitAsync(seconds);

            SqlAnswer answer = SqlWire.DecodeAnswer((await SendAsync(cluster, CommandParts.EncodeEnd(begin))).Answer);
            Assert.Equal(isDiscarded ? SqlErrors.Standard.PartsDiscarded : null, answer.FirstFailure?.Message);
        });

    private static async Task FillWithAsync(FiniteDiskCluster cluster, Func<int, Task> send)
    {
        await Assert.ThrowsAsync<RejectedException>(async () =>
        {
            for (int i = 0; i < 200; i++)
            {
                await send(i);
            }
        });
        await Assert.ThrowsAsync<RejectedException>(() => cluster.WriteAsync(FiniteDiskCluster.Insert(8)));
    }

    private static async Task<LogIndex> SendPartsAsync(FiniteDiskCluster cluster)
    {
        LogIndex begin = (await SendAsync(cluster, CommandParts.EncodeBegin(Request.Length))).Index;
        await SendAsync(cluster, CommandParts.EncodePart(begin, 0, Request));
        return begin;
    }

    private static async Task<WriteResult> SendAsync(FiniteDiskCluster cluster, byte[] command)
    {
        await cluster.World.World.DelayAsync(TimeSpan.FromMilliseconds(10));
        return await cluster.Database.Group.WriteAsync(command, default, None);
    }
}
