using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <summary>Tests, in virtual time, the archiving of several groups that have different leaders.</summary>
public sealed class NamedDatabaseTests : IDisposable
{
    private readonly MemoryStore _store = new();

    private string[] Tails => [.. _store.Objects.Keys.Where(static name => ObjectName.Parse(name) is TailName)];

    public void Dispose() => _store.Dispose();

    [Fact]
    public void Each_node_reads_a_tail_once_and_leaves_idle_databases_alone() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster[] all = [.. Enumerable.Range(0, 12).Select(number => cluster.Create($"d{number}", 1))];
                await world.DelayAsync(TimeSpan.FromSeconds(30));
                List<(string What, string Name)> calls = [];
                _store.Before = (what, name) => calls.Add((what, name));

                for (int second = 0; second < 10; second++)
                {
                    Array.ForEach(all[1..], static each => each.Write());
                    await world.DelayAsync(TimeSpan.FromSeconds(1));
                }

                await world.DelayAsync(TimeSpan.FromSeconds(200));

                Assert.Empty(cluster.Troubles);
                Assert.All(all, each => Assert.Equal(each.Last, cluster[2].Archiver.FindRestorable(each.On(2))?.Last));
                string tail = Tails[^3];
                Assert.Equal(3, calls.Count(call => call == ("read", tail)));

                // Only the maintenance lists an idle database. Verification would add 30 listings.
                Assert.InRange(
                    calls.Count(call => call == ("list", ObjectName.OfGroup(Sample.Cluster, all[0].Id))),
                    0,
                    9
                );
            }
        );

    // A store with soft delete scans the deleted tails that follow the start of a listing.
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void Routine_listings_skip_the_tails_that_were_deleted_long_ago(bool hasNamed, bool hasTails) =>
        Play(
            async (world, cluster) =>
            {
                List<ArchivedCluster> all = hasNamed ? [cluster, cluster.Create("shop", 1)] : [cluster];
                await world.DelayAsync(TimeSpan.FromSeconds(30));
                foreach (ArchivedCluster each in hasTails ? [] : all)
                {
                    await cluster[0].Archiver.SealForDropAsync(each.On(0), Sample.Token);
                }

                Array.ForEach(hasTails ? [] : Tails, name => _store.Objects.Remove(name));
                await world.DelayAsync(TimeSpan.FromMinutes(2));
                List<string> starts = [];
                _store.OnList = (prefix, after) =>
                    starts.AddRange(prefix == ObjectName.OfTails(Sample.Cluster) ? [after] : []);
                string old = TailName.StartOf(Sample.Cluster, cluster.Now - TimeSpan.FromHours(1));

                await world.DelayAsync(TimeSpan.FromMinutes(2));

                Assert.NotEmpty(starts);
                Assert.All(starts, start => Assert.True(string.CompareOrdinal(start, old) > 0, start));
                Assert.Empty(cluster.Troubles);
            }
        );

    [Fact]
    public void A_foreign_file_before_the_oldest_tail_hides_no_tail_from_routine_listings() =>
        Play(
            async (world, cluster) =>
            {
                var name = new TailName(Sample.Cluster, cluster.Now - TimeSpan.FromMinutes(30), new(2), 1);
                LogPart part = new(cluster.Id, cluster.Epoch, default, [cluster.Log[^1]]);
                _store.Objects[$"{name}"] = LogObjectWriter.WriteTail(name, ArchiveKeys.None, [part]).ToArray();
                _store.Objects[$"{ObjectName.OfTails(Sample.Cluster)}.DS_Store"] = [];
                var archive = new ArchiveLocation(_store, Sample.Cluster, ArchiveKeys.None);
                var tails = new SharedTails(archive, cluster[0].Group, new Uptime(world.Time), Sample.Token);
                await tails.ListAsync(cluster.Id, "", Sample.Token);

                await world.DelayAsync(TimeSpan.FromSeconds(15));

                Assert.Contains(await tails.ListAsync(cluster.Id, "", Sample.Token), each => each.Name == $"{name}");
            }
        );

    [Fact]
    public void A_tail_from_a_leader_whose_clock_is_far_behind_is_found() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 1);
                await world.DelayAsync(TimeSpan.FromSeconds(60));
                _store.Drops = static _ => true;

                shop.Write();
                var name = new TailName(Sample.Cluster, cluster.Now - TimeSpan.FromHours(5), new(2), 1);
                LogPart part = new(shop.Id, shop.Epoch, default, [shop.Log[^1]]);
                _store.Objects[$"{name}"] = LogObjectWriter.WriteTail(name, ArchiveKeys.None, [part]).ToArray();
                await world.DelayAsync(TimeSpan.FromSeconds(90));

                Assert.Equal(shop.Last, cluster[2].Archiver.FindRestorable(shop.On(2))?.Last);
            }
        );

    [Fact]
    public void The_loss_of_an_idle_databases_tail_is_reported_by_name_and_repaired() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 1);
                await world.DelayAsync(TimeSpan.FromSeconds(60));

                _store.Objects.Remove(Tails[^1]);
                List<string> reported = [];
                for (int scrape = 0; scrape < 5; scrape++)
                {
                    await world.DelayAsync(TimeSpan.FromSeconds(10));
                    reported.AddRange(cluster.Troubles);
                }

                Assert.Contains(reported, static text => text.StartsWith("Database shop: ", StringComparison.Ordinal));
                await ExpectRestorableAsync(shop);
            }
        );

    // On a full disk, logs are compacted before they are sealed, so each database uploads a base snapshot.
    [Fact]
    public void A_base_snapshot_that_is_listed_before_its_tail_is_not_a_loss() =>
        Play(
            static async (world, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 1);
                await world.DelayAsync(TimeSpan.FromSeconds(30));

                for (int step = 0; step < 150; step++)
                {
                    shop.WriteMany(3, 20);
                    await cluster[1].Archiver.SendBaseAsync(shop.On(1), Sample.Token);
                    await world.DelayAsync(TimeSpan.FromSeconds(0.4));
                    Assert.All([0, 1, 2], node => Assert.Null(cluster[node].Archiver.FindHistory(shop.On(node)).Loss));
                }
            }
        );

    [Fact]
    public void Entries_that_were_compacted_before_their_upload_are_a_loss_even_in_an_idle_database() =>
        Play(
            static async (world, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 1);
                await world.DelayAsync(TimeSpan.FromSeconds(60));

                shop.WriteMany(5, 20);
                Array.ForEach([0, 1, 2], node => shop.On(node).Start = shop.Last);
                await cluster[1].Archiver.SendBaseAsync(shop.On(1), Sample.Token);
                await world.DelayAsync(TimeSpan.FromSeconds(60));

                Assert.NotNull(cluster[2].Archiver.FindHistory(shop.On(2)).Loss);
            }
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_stops_right_after_an_election_or_a_creation_uploads_its_writes(bool hasQuorum) =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 0);
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                await cluster.StopAsync(0);
                await cluster.StopAsync(2);
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                foreach (ArchivedCluster group in new[] { cluster, shop })
                {
                    group.Lead(1);
                    group.Write();
                    group.HasQuorum = hasQuorum;
                }

                ArchivedCluster created = cluster.Create("created", 1);
                await cluster.StopAsync(1);

                await ExpectRestorableAsync(cluster);
                await ExpectRestorableAsync(shop);
                await ExpectRestorableAsync(created);
                Assert.Single(await ArchivedDatabase.ListAsync(_store, Sample.Cluster, "created", Sample.Token));
            }
        );

    [Fact]
    public void A_stopped_database_does_not_hold_up_the_others() =>
        Play(
            static async (world, cluster) =>
            {
                ArchivedCluster broken = cluster.Create("broken", 1);
                ArchivedCluster shop = cluster.Create("shop", 1);
                await world.DelayAsync(TimeSpan.FromSeconds(5));

                broken.IsStopped = true;
                shop.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(30));

                Assert.Equal(shop.Last, cluster[2].Archiver.FindRestorable(shop.On(2))?.Last);
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_followers_seal_a_database_needs_no_tail(bool isCompacted) =>
        Play(
            async (_, cluster) =>
            {
                ArchivedCluster shop = cluster.Create("shop", 1);
                shop.On(2).Start = isCompacted ? shop.Last : default;
                shop.Write();

                await cluster[2].Archiver.SealForDropAsync(shop.On(2), Sample.Token);
                Array.ForEach(Tails, name => _store.Objects.Remove(name));

                await ExpectRestorableAsync(shop);
                Assert.Equal(
                    shop.Id,
                    Assert.Single(await ArchivedDatabase.ListAsync(_store, Sample.Cluster, "SHOP", Sample.Token)).Group
                );
            }
        );

    [Fact]
    public void A_seal_fails_on_a_separate_store_and_on_one_that_loses_uploads() =>
        Play(
            async (world, cluster) =>
            {
                using var separate = new MemoryStore();
                using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5.1), world.Time);
                await cluster.RestartAsync(2, separate);
                ArchivedCluster shop = cluster.Create("shop", 1);
                _store.Drops = static name => ObjectName.Parse(name) is LogName or BasePartName;

                await Sample.FailAsync(ArchiveError.Failed, () =>
                    cluster[2].Archiver.SealForDropAsync(shop.On(2), timeout.Token)
                );
                await Sample.FailAsync(ArchiveError.NotFound, () =>
                    cluster[1].Archiver.SealForDropAsync(shop.On(1), Sample.Token)
                );

                Assert.Empty(separate.Objects);
            }
        );

    [Fact]
    public void A_store_that_fails_for_some_databases_still_gets_the_writes_and_heartbeats_of_the_others() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster[] all = [.. Enumerable.Range(0, 5).Select(number => cluster.Create($"d{number}", 1))];
                await world.DelayAsync(TimeSpan.FromSeconds(30));
                string[] broken = [.. all[..^1].Append(cluster.Create("new", 1)).Select(PrefixOf)];
                _store.Before = (_, name) =>
                {
                    if (Array.Exists(broken, prefix => name.StartsWith(prefix, StringComparison.Ordinal)))
                    {
                        throw new ArchiveException(ArchiveError.Failed, "Access denied.");
                    }
                };

                all[^1].Write();
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                await ExpectRestorableAsync(all[^1]);
                await world.DelayAsync(TimeSpan.FromMinutes(6));

                Assert.Contains(_store.Objects.Keys.Select(ObjectName.Parse).OfType<HeartbeatName>(), each =>
                    each.Group == all[^1].Id && each.Index == all[^1].Last
                );
                Assert.NotEmpty(cluster.Troubles);
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_dropped_database_that_needs_a_retired_key_is_reported_until_the_key_is_back(bool isForced) =>
        Play(
            async (world, cluster) =>
            {
                for (int node = 0; node < 3; node++)
                {
                    await cluster.RestartAsync(node, keys: new(Sample.Key(1)));
                }

                ArchivedCluster shop = await CreateAndDropAsync(world, cluster, isForced);

                string? loss = await FindLossAfterRestartAsync(world, cluster, new(Sample.Key(2)));

                Assert.Contains($"ID {shop.Id.Value}", loss, StringComparison.Ordinal);
                Assert.Contains($"key {Sample.Key(1).Id:x16}", loss, StringComparison.Ordinal);
                Assert.Null(await FindLossAfterRestartAsync(world, cluster, new(Sample.Key(2), Sample.Key(1))));
            }
        );

    [Fact]
    public void A_database_whose_maintenance_fails_does_not_hide_the_loss_of_a_dropped_one() =>
        Play(
            async (world, cluster) =>
            {
                string broken = PrefixOf(cluster.Create("broken", 1));
                string dropped = PrefixOf(await CreateAndDropAsync(world, cluster, isForced: false));
                _store.Before = (_, name) =>
                {
                    if (name.StartsWith(broken, StringComparison.Ordinal))
                    {
                        throw new ArchiveException(ArchiveError.Failed, "Access denied.");
                    }
                };

                _store
                    .Objects.Keys.Where(name => name.StartsWith(dropped, StringComparison.Ordinal))
                    .ToList()
                    .ForEach(name => _store.Objects.Remove(name));

                Assert.NotNull(await FindLossAfterRestartAsync(world, cluster));
            }
        );

    [Fact]
    public void A_cluster_that_never_had_a_named_database_lists_no_markers() =>
        Play(
            async (world, cluster) =>
            {
                List<string> names = [];
                _store.Before = (_, name) => names.Add(name);

                await cluster.RestartAsync(0);
                await world.DelayAsync(TimeSpan.FromSeconds(10));

                Assert.NotEmpty(names);
                Assert.DoesNotContain(DatabaseMarkerName.PrefixOf(Sample.Cluster, null), names, StringComparer.Ordinal);
            }
        );

    [Fact]
    public void The_deletion_of_a_dropped_database_is_reported_until_the_loss_is_accepted() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster shop = await CreateAndDropAsync(world, cluster, isForced: false);
                ArchivedCluster other = await CreateAndDropAsync(world, cluster, isForced: false);

                Delete(shop);
                Assert.Contains(
                    "were deleted",
                    await FindLossAfterRestartAsync(world, cluster),
                    StringComparison.Ordinal
                );
                cluster[2].Archiver.Dropped.Accept();
                await world.DelayAsync(TimeSpan.FromSeconds(10));
                Assert.Null(await FindLossAfterRestartAsync(world, cluster));

                // The acceptance doesn't cover a later loss, which is reported for the retention period.
                Delete(other);
                Assert.Contains(
                    $"ID {other.Id.Value}",
                    await FindLossAfterRestartAsync(world, cluster),
                    StringComparison.Ordinal
                );
                cluster.Retention = TimeSpan.FromSeconds(30);
                Assert.Null(await FindLossAfterRestartAsync(world, cluster));

                // This includes the markers.
                void Delete(ArchivedCluster database) =>
                    _store
                        .Objects.Keys.Where(name =>
                            name.Contains(NameText.Of(database.Id.Value), StringComparison.Ordinal)
                        )
                        .ToList()
                        .ForEach(name => _store.Objects.Remove(name));
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    [Trait("Tier", "Long")]
    public void A_mixed_tail_is_deleted_only_when_every_database_can_do_without_it() =>
        Play(
            async (world, cluster) =>
            {
                ArchivedCluster dropped = cluster.Create("dropped", 0);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                ArchivedCluster forced = cluster.Create("forced", 0);
                cluster.Write();
                await world.DelayAsync(TimeSpan.FromSeconds(5));
                await cluster[0].Archiver.SealForDropAsync(dropped.On(0), Sample.Token);
                await world.DelayAsync(TimeSpan.FromMinutes(5));
                cluster[0].Needed.Release(dropped.Id, dropped.Last);

                (dropped.IsDeleted, forced.IsDeleted) = (true, true);
                await world.DelayAsync(TimeSpan.FromHours(3.5));

                Assert.Single(Tails);
                await ExpectRestorableAsync(dropped);
                await ExpectRestorableAsync(forced);
                Assert.Equal(default, cluster[0].Needed.Above(dropped.Id));
                Assert.Empty(cluster.Troubles);
            }
        );

    private static string PrefixOf(ArchivedCluster database) => ObjectName.OfGroup(Sample.Cluster, database.Id);

    private static async Task<ArchivedCluster> CreateAndDropAsync(
        WorldContext world,
        ArchivedCluster cluster,
        bool isForced
    )
    {
        ArchivedCluster shop = cluster.Create("shop", 1);
        await world.DelayAsync(TimeSpan.FromSeconds(5));
        await (isForced ? Task.CompletedTask : cluster[1].Archiver.SealForDropAsync(shop.On(1), Sample.Token));
        shop.IsDeleted = true;
        await world.DelayAsync(TimeSpan.FromSeconds(40));
        Assert.Null(cluster[2].Archiver.Dropped.Loss);
        return shop;
    }

    private static async Task<string?> FindLossAfterRestartAsync(
        WorldContext world,
        ArchivedCluster cluster,
        ArchiveKeys? keys = null
    )
    {
        await cluster.RestartAsync(2, keys: keys);
        await world.DelayAsync(TimeSpan.FromSeconds(10));
        return cluster[2].Archiver.Dropped.Loss;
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

    private async Task ExpectRestorableAsync(ArchivedCluster database)
    {
        var source = new GroupSource(_store, ArchiveKeys.None, Sample.Cluster, database.Id);
        Assert.NotNull(Assert.Single(await source.ListAsync(Sample.Token)).PlanTo(database.Last).Plan);
    }
}
