using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <summary>Tests, in virtual time, that nodes without the key leave an encrypted archive alone.</summary>
public sealed class EncryptionGuardTests : IDisposable
{
    private static readonly ArchiveKeys Keys = new(Sample.Key(1)) { AcceptsPlain = true };

    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    // The nodes have no data directory, so like new nodes they know only what the archive shows.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Nodes_without_the_key_change_nothing_and_lose_no_write_meanwhile(bool hasMarker) =>
        Play(
            async (world, cluster) =>
            {
                cluster.GuardsEncryption = hasMarker;
                await RestartAllAsync(world, cluster, Keys);
                cluster.GuardsEncryption = true;

                await RestartAllAsync(world, cluster, null);
                ArchivedCluster shop = cluster.Create("shop", 1);
                await Sample.FailAsync(ArchiveError.Refused, () =>
                    cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token)
                );
                await world.DelayAsync(TimeSpan.FromMinutes(6));

                Assert.All(cluster.Members, member =>
                {
                    Assert.Empty(member.Store.Changed);
                    Assert.Contains("this node has no key", member.Archiver.Health.Trouble, StringComparison.Ordinal);
                    Assert.Null(member.Restorable);
                    Assert.True(member.Needed.Above(cluster.Id) < cluster.Last);
                });
                await RestartAllAsync(world, cluster, Keys);
                Assert.Empty(cluster.Troubles);
                Assert.Equal(shop.Last, cluster[2].Archiver.FindRestorable(shop.On(2))?.Last);
                Assert.Null(cluster[2].History.Loss);
            }
        );

    [Fact]
    public void Once_one_node_has_a_key_every_new_object_is_encrypted() =>
        Play(
            async (world, cluster) =>
            {
                cluster.GuardsEncryption = true;
                await RestartAllAsync(world, cluster, null);
                Assert.Empty(cluster.Troubles);
                string[] earlier = [.. _store.Objects.Keys];

                foreach (int node in (int[])[2, 1, 0])
                {
                    await cluster.RestartAsync(node, keys: Keys);
                    cluster.Write();
                    await world.DelayAsync(TimeSpan.FromSeconds(90));
                }

                Assert.All(_store.Objects.Keys.Except(earlier), name =>
                    Assert.True(ObjectHeader.NamesKey(_store.Objects[name]), name)
                );
                Assert.Equal(cluster.Last, cluster[2].Restorable?.Last);
                Assert.Empty(cluster.Troubles);
            }
        );

    [Fact]
    public void A_new_leader_notices_that_an_older_release_has_begun_to_encrypt() =>
        Play(
            static async (world, cluster) =>
            {
                cluster.GuardsEncryption = true;
                await cluster.RestartAsync(2);
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                cluster.GuardsEncryption = false;
                await cluster.RestartAsync(0, keys: Keys);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(2));

                cluster.Lead(2);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(30));

                Assert.Empty(cluster[2].Store.Changed);
                Assert.NotNull(cluster[2].Guard!.Blocked);
            }
        );

    [Fact]
    public void An_archive_whose_encryption_an_older_release_turned_off_needs_no_key() =>
        Play(
            static async (world, cluster) =>
            {
                await RestartAllAsync(world, cluster, Keys);
                await RestartAllAsync(world, cluster, null);

                cluster.GuardsEncryption = true;
                await RestartAllAsync(world, cluster, null);

                Assert.Empty(cluster.Troubles);
                Assert.Equal(cluster.Last, cluster[2].Restorable?.Last);
            }
        );

    [Fact]
    public void Turning_encryption_off_resumes_all_nodes_until_one_has_a_key_again() =>
        Play(
            static async (world, cluster) =>
            {
                cluster.GuardsEncryption = true;
                await RestartAllAsync(world, cluster, Keys);
                await RestartAllAsync(world, cluster, null);

                await cluster[0].Guard!.TurnOffAsync(Sample.Token);
                await world.DelayAsync(TimeSpan.FromSeconds(90));

                Assert.Empty(cluster.Troubles);
                Assert.Equal(cluster.Last, cluster[2].Restorable?.Last);
                await cluster.RestartAsync(1, keys: Keys);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                Assert.NotNull(cluster[0].Guard!.Blocked);
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_cluster_needs_a_key_if_it_shares_the_archive_of_an_encrypted_one(bool isEncrypted) =>
        Play(
            async (world, cluster) =>
            {
                await RestartAllAsync(world, cluster, isEncrypted ? Keys : null);
                var archive = new ArchiveLocation(_store, new ClusterId(0xc2), ArchiveKeys.None);
                using var guard = new EncryptionGuard(archive, Sample.Group, new(null, "note", ""), world.Time);

                await guard.PollAsync(Sample.Token);

                Assert.Equal(isEncrypted, guard.Blocked is not null);
            }
        );

    [Fact]
    public async Task A_node_that_had_the_key_uploads_nothing_even_to_an_emptied_archive()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-archive-");
        try
        {
            var note = new ArchiveNotesFile(directory.FullName, "archive-encrypted", _store.Location);
            Open(Keys).Dispose();
            using EncryptionGuard guard = Open(ArchiveKeys.None);

            await Sample.FailAsync(ArchiveError.Refused, () => guard.PutAsync("a", new byte[1], Sample.Token));

            Assert.Empty(_store.Objects);
            await guard.TurnOffAsync(Sample.Token);
            await guard.PutAsync("a", new byte[1], Sample.Token);
            Assert.Empty(note.Read(Sample.Group));

            EncryptionGuard Open(ArchiveKeys keys) =>
                new(new(_store, Sample.Cluster, keys), Sample.Group, note, TimeProvider.System);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Denied_reads_stop_no_upload_until_encryption_is_turned_on()
    {
        var archive = new ArchiveLocation(_store, Sample.Cluster, ArchiveKeys.None);
        using var guard = new EncryptionGuard(archive, Sample.Group, new(null, "note", ""), TimeProvider.System);
        _store.Before = static (what, _) =>
        {
            if (what == "read")
            {
                throw new ArchiveException(ArchiveError.Refused, "Access denied.");
            }
        };

        await guard.PutAsync("a", new byte[1], Sample.Token);
        _store.Objects[$"{new EncryptionMarkerName(Sample.Cluster, 1, IsOn: true)}"] = [];
        await Sample.FailAsync(ArchiveError.Refused, () => guard.PutAsync("b", new byte[1], Sample.Token));

        Assert.True(_store.Objects.ContainsKey("a"));
        Assert.NotNull(guard.Blocked);
    }

    private static async Task RestartAllAsync(WorldContext world, ArchivedCluster cluster, ArchiveKeys? keys)
    {
        for (int node = 0; node < 3; node++)
        {
            await cluster.RestartAsync(node, keys: keys);
        }

        cluster.Write();
        await world.DelayAsync(TimeSpan.FromSeconds(60));
    }

    private void Play(Func<WorldContext, ArchivedCluster, Task> story) =>
        WorldContext.Run(
            1,
            async world =>
            {
                await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(2.5));
                await story(world, cluster);
            },
            TimeSpan.FromDays(1)
        );
}
