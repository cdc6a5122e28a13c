using Graft.Consensus;

namespace Graft.Archive.Tests;

/// <content>Tests the switch to effects replication, and structural damage that the log reproduces.</content>
public sealed partial class VerificationTests
{
    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public void One_base_follows_the_switch_of_an_existing_database(bool isNewCluster, int bases) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            await world.DelayAsync(Seconds(400));

            cluster.Switch(isNewCluster);
            await world.DelayAsync(Seconds(10));
            int early = (await ListAsync(cluster, ArchiveKeys.None))!.Bases.Count;
            await WriteAsync(world, cluster, wait: 120);

            Assert.Equal((bases, bases), (early, (await ListAsync(cluster, ArchiveKeys.None))!.Bases.Count));
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void A_damaged_database_is_reported_and_never_replaces_the_last_intact_base() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            LogIndex intact = (await ListAsync(cluster, ArchiveKeys.None))!.Bases[^1].Last;

            cluster.IsDamaged = true;
            cluster[1].Group.Damage = "a page is wrong";
            await WriteAsync(world, cluster, wait: 30);
            Assert.Null(cluster[1].Restorable);
            Assert.StartsWith("The database is damaged", Assert.Single(cluster.Troubles), StringComparison.Ordinal);
            await Assert.ThrowsAsync<ArchiveException>(() =>
                cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token)
            );

            // A node that has forgotten the damage finds it in its snapshot.
            await cluster.RestartAsync(1);
            await WriteAsync(world, cluster, wait: 30);
            Assert.Null(cluster[1].Restorable);
            Assert.Equal(intact, (await ListAsync(cluster, ArchiveKeys.None))!.Bases[^1].Last);
            Assert.True(await CanRestoreAsync(cluster));

            cluster.IsDamaged = false;
            await WriteAsync(world, cluster, wait: 630);
            await ExpectVerifiedAsync(cluster);
        });
}
