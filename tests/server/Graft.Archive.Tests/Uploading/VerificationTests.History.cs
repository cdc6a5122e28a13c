using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <content>Tests that nodes report the loss of older restore points, and nothing else.</content>
public sealed partial class VerificationTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("deleted", false)]
    [InlineData("deleted", true)]
    [InlineData("truncated", false)]
    [InlineData("zeroed", true)]
    [InlineData("answers with an error", false)]
    public void Lost_history_is_reported_until_the_loss_is_accepted(string damage, bool whileStopped) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithHistoryAsync(world);
            DateTimeOffset? since = cluster[0].Restorable!.Since;

            ObjectDamages[damage](_store, NamesOf<LogName>(_store)[0]);
            await (whileStopped ? RestartAllAsync(world, cluster) : world.DelayAsync(Seconds(60)));

            await ExpectVerifiedAsync(cluster);
            Assert.All(cluster.Members, static member => Assert.NotNull(member.History.Loss));
            Assert.True(cluster[0].Restorable!.Since > since);
            cluster[1].History.Accept(cluster[0].History.Accept(default));
            await RestartAllAsync(world, cluster);
            Assert.Equal(
                [false, false, true],
                cluster.Members.Select(static member => member.History.Loss is not null)
            );
        });

    [Fact]
    public void History_needs_the_old_key_after_a_rotation() =>
        Play(async world =>
        {
            (ArchiveKey old, ArchiveKey next) = (new(Sample.Bytes(32, seed: 1)), new(Sample.Bytes(32, seed: 2)));
            await using ArchivedCluster cluster = await StartWithHistoryAsync(world, new(old));

            await RestartAllAsync(world, cluster, new(next));
            string? withoutKey = cluster[0].History.Loss;
            await RestartAllAsync(world, cluster, new(next, old));

            Assert.Contains($"{old.Id:x16}", withoutKey, StringComparison.Ordinal);
            Assert.All(cluster.Members, static member => Assert.Null(member.History.Loss));
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_loss_ends_with_the_retention_period_even_if_that_is_extended_later() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithHistoryAsync(world);
            _store.Objects.Remove(NamesOf<BasePartName>(_store)[0]);
            cluster.Retention = TimeSpan.FromMinutes(10);
            await RestartAllAsync(world, cluster);
            Assert.NotNull(cluster[0].History.Loss);

            await world.DelayAsync(cluster.Retention);
            cluster.Retention = TimeSpan.FromDays(30);
            await RestartAllAsync(world, cluster);

            Assert.All(cluster.Members, static member => Assert.Null(member.History.Loss));
        });

    [Theory]
    [InlineData("deleted", true)]
    [InlineData("deleted", false)]
    [InlineData("zeroed", false)]
    public void The_history_from_before_a_quorum_recovery_stays_promised(string damage, bool isLostBefore) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            string oldest = NamesOf<BasePartName>(_store)[0];
            if (isLostBefore)
            {
                ObjectDamages[damage](_store, oldest);
            }

            cluster.Epoch = cluster.Epoch.Next(1);
            cluster.Lead(2);
            cluster.Members.ToList().ForEach(member => member.Group.Start = cluster.Last);
            await RestartAllAsync(world, cluster);
            if (!isLostBefore)
            {
                Assert.Null(cluster[0].History.Loss);
                ObjectDamages[damage](_store, oldest);
                await world.DelayAsync(Seconds(60));
            }

            cluster[0].History.Accept(default);
            await RestartAllAsync(world, cluster);
            Assert.Equal([false, true, true], cluster.Members.Select(static each => each.History.Loss is not null));
            cluster.Retention = Seconds(60);
            await RestartAllAsync(world, cluster);
            Assert.Null(cluster[1].History.Loss);
        });

    private static async Task RestartAllAsync(WorldContext world, ArchivedCluster cluster, ArchiveKeys? keys = null)
    {
        for (int node = 0; node < 3; node++)
        {
            await cluster.RestartAsync(node, keys: keys);
        }

        await WriteAsync(world, cluster, wait: 90);
    }

    // Older points need a base snapshot, a sealed segment, and more tails than the verifier reads after a restart.
    private async Task<ArchivedCluster> StartWithHistoryAsync(WorldContext world, ArchiveKeys? keys = null)
    {
        ArchivedCluster cluster = await StartWithFullChainAsync(world, keys);
        for (int tail = 0; tail < 70; tail++)
        {
            await WriteAsync(world, cluster, wait: 1.5);
        }

        await cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token);
        await cluster.RestartAsync(1, keys: keys);
        await WriteAsync(world, cluster, wait: 60);
        Assert.All(cluster.Members, static member => Assert.Null(member.History.Loss));
        return cluster;
    }
}
