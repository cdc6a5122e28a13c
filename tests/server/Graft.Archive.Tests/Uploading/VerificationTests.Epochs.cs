using Graft.Consensus;

namespace Graft.Archive.Tests;

// Objects outside the chain that change the decision of a restore.
public sealed partial class VerificationTests
{
    [Theory]
    [InlineData("heartbeat", false)]
    [InlineData("heartbeat", true)]
    [InlineData("partial snapshot", false)]
    [InlineData("partial snapshot", true)]
    [InlineData("snapshot", false)]
    [InlineData("segment", false)]
    [InlineData("skip marker", false)]
    [InlineData("tail", false)]
    public void Every_node_reports_an_object_of_a_later_epoch(string kind, bool isLarge) =>
        Play(async world =>
        {
            // Routine listings of a large archive start at the chain.
            for (int number = 0; isLarge && number < 1000; number++)
            {
                _store.Objects[$"{ObjectName.OfGroup(Sample.Cluster, Sample.Group)}0-{number}"] = [];
            }

            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 25);
            await ExpectVerifiedAsync(cluster);

            string stray = AddStray(kind, Sample.Epoch.Next(7), cluster.Now);
            await world.DelayAsync(Seconds(22));

            Assert.NotEqual(cluster.Epoch, await FindRestoredEpochAsync(cluster.Now));
            Assert.Equal(3, cluster.Troubles.Length);

            // If the later epoch has data, the leader reports a second cluster instead.
            Assert.All(cluster.Troubles.Skip(kind is "heartbeat" or "partial snapshot" ? 0 : 1), trouble =>
                Assert.Contains(stray, trouble, StringComparison.Ordinal)
            );
        });

    [Theory]
    [InlineData("heartbeat")]
    [InlineData("partial snapshot")]
    [InlineData("snapshot")]
    [InlineData("segment")]
    public void An_object_of_an_earlier_epoch_affects_neither_verification_nor_a_restore(string kind) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 5);

            AddStray(kind, new Epoch(1), cluster.Now);
            await world.DelayAsync(Seconds(25));

            await ExpectVerifiedAsync(cluster);
            Assert.Equal(cluster.Epoch, await FindRestoredEpochAsync(cluster.Now));
        });

    [Fact]
    public void A_corrupt_snapshot_that_ends_after_the_last_write_is_repaired() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 5);
            cluster.Log.Add(Sample.NoOp(cluster.Last.Next.Value, cluster.Term));
            await cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token);
            string corrupt = Pick("base");

            ObjectDamages["zeroed"](_store, corrupt);
            Assert.Null(await FindRestoredEpochAsync(cluster.Now, corrupt));
            await world.DelayAsync(Seconds(90));

            Assert.Equal(cluster.Epoch, await FindRestoredEpochAsync(cluster.Now, corrupt));
            Assert.Equal(1, cluster[0].Archiver.Repairs);
            await ExpectVerifiedAsync(cluster);
        });

    [Theory]
    [InlineData(2)]
    [InlineData(999)]
    public void A_stray_skip_marker_is_never_made_authentic(ulong entry) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 5);
            await WriteAsync(world, cluster, wait: 5);
            string stray = $"{new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(entry))}";

            _store.Objects[stray] = [1];
            await world.DelayAsync(Seconds(90));

            // A new snapshot covers the marker of an existing entry.
            Assert.Equal([1], _store.Objects[stray]);
            Assert.Equal(entry == 2 ? (1, 0) : (0, 3), (NamesOf<BasePartName>(_store).Count, cluster.Troubles.Length));
        });

    [Fact]
    public void A_recovered_cluster_keeps_a_heartbeat_from_the_start_of_its_epoch() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            DateTimeOffset recovered = cluster.Now;

            cluster.Epoch = cluster.Epoch.Next(1);
            foreach (ArchivedCluster.Member member in cluster.Members)
            {
                member.Group.Start = cluster.Last;
            }

            await world.DelayAsync(Seconds(700));

            DateTimeOffset[] times =
            [
                .. _store
                    .Objects.Keys.Select(ObjectName.Parse)
                    .OfType<HeartbeatName>()
                    .Where(each => each.Epoch == cluster.Epoch)
                    .Select(static each => each.Time),
            ];
            Assert.Equal(2, times.Length);
            Assert.InRange(times.Min(), recovered, recovered + Seconds(5));
            Assert.All(cluster.Members, member => Assert.Equal(times.Min(), member.Restorable?.Since));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("heartbeat", 1000)]
    [InlineData("segment", 1000)]
    [InlineData("segment", 0)]
    [InlineData("tail", 0)]
    public void A_recovered_cluster_reports_that_the_original_one_still_uses_the_archive(string kind, int padding) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            for (int number = 0; number < padding; number++)
            {
                _store.Objects[$"{ObjectName.OfGroup(Sample.Cluster, Sample.Group)}0-{number}"] = [];
            }

            cluster.Epoch = cluster.Epoch.Next(1);
            foreach (ArchivedCluster.Member member in cluster.Members)
            {
                member.Group.Start = cluster.Last;
            }

            await world.DelayAsync(Seconds(60));
            Assert.Empty(cluster.Troubles);

            AddStray(kind, Sample.Epoch, cluster.Now);
            await world.DelayAsync(Seconds(22));

            Assert.Null(await FindRestoredEpochAsync(cluster.Now));
            Assert.Equal(3, cluster.Troubles.Count(static each => each.Contains("--epoch", StringComparison.Ordinal)));

            await world.DelayAsync(Seconds(300));
            Assert.Equal(cluster.Epoch, await FindRestoredEpochAsync(cluster.Now));
            Assert.Empty(cluster.Troubles);
        });

    private string AddStray(string kind, Epoch epoch, DateTimeOffset now)
    {
        var snapshot = new BaseName(Sample.Cluster, Sample.Group, epoch, EntryId.Of(1, 999), now, 1);
        ObjectName name = kind switch
        {
            "heartbeat" => new HeartbeatName(Sample.Cluster, Sample.Group, epoch, now, new(999)),
            "partial snapshot" => new BasePartName(snapshot, 0, BytesOfAll: null),
            "snapshot" => new BasePartName(snapshot, 0, BytesOfAll: 1),
            "segment" => new LogName(Sample.Cluster, Sample.Group, epoch, new(998), new(999), now),
            "skip marker" => new SkipName(Sample.Cluster, Sample.Group, epoch, new(999)),
            _ => Sample.Tail(1) with { Time = now },
        };
        _store.Objects[$"{name}"] = name is TailName tail
            ? LogObjectWriter
                .WriteTail(
                    tail,
                    ArchiveKeys.None,
                    [
                        new LogPart(
                            Sample.Group,
                            epoch,
                            default,
                            [Sample.Command(999, (int)(now - Sample.Noon).TotalSeconds)]
                        ),
                    ]
                )
                .ToArray()
            : [1];
        return $"{name}";
    }

    // Returns null if the planner finds no way to restore the newest point.
    private async Task<Epoch?> FindRestoredEpochAsync(DateTimeOffset now, string corrupt = "")
    {
        var source = new GroupSource(Reader, ArchiveKeys.None, Sample.Cluster, Sample.Group);
        GroupListing listing = await source.ReadAsync(Sample.Token);
        try
        {
            return new RestorePlanner(RestorePoint.Newest, listing, now)
                .Plan([.. listing.Histories.Select(each => each.Without(corrupt))], reached: null, cause: null)
                .History.Epoch;
        }
        catch (RestorePointUnavailableException)
        {
            return null;
        }
    }
}
