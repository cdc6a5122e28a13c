using Graft.Consensus;

namespace Graft.Archive.Tests;

// Faults that persist while the nodes repair the archive.
public sealed partial class VerificationTests
{
    [Theory]
    [InlineData("base")]
    [InlineData("segment")]
    [InlineData("last tail")]
    public void An_object_that_stays_unreadable_is_replaced_and_blocks_no_leader(string target) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);

            ObjectDamages["answers with an error"](_store, Pick(target));
            cluster.Lead(1);
            await world.DelayAsync(Seconds(100));

            await ExpectVerifiedAsync(cluster);

            // A new leader uploads the unsealed entries again anyway.
            Assert.Equal(target == "last tail" ? 0 : 1, cluster[1].Archiver.Repairs);
            await WriteAsync(world, cluster, wait: 25);
            await ExpectVerifiedAsync(cluster);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_segment_that_is_stored_corrupt_costs_no_restore_point(bool canDelete) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);

            // A backlog of this size is sealed at once.
            cluster.WriteMany(2, 4_200_000);
            string? corrupt = null;
            _store.Before = (call, name) =>
            {
                if (corrupt is null && NamesOf<LogName>(_store) is [var stored])
                {
                    ObjectDamages["truncated"](_store, corrupt = stored);
                }

                FailIf(!canDelete && call == "delete" && name == corrupt, ArchiveError.Refused);
            };

            for (int step = 0; step < 30; step++)
            {
                await world.DelayAsync(Seconds(5));
                cluster.Cut(step % 3);
            }

            GroupHistory history = (await ListAsync(cluster, ArchiveKeys.None))!;
            var intact = new List<IndexRange>();
            var location = new ArchiveLocation(_store, Sample.Cluster, ArchiveKeys.None);
            foreach (ArchivedSegment piece in history.Pieces.Where(static each => each.IsSealed))
            {
                var listed = new StoredObject($"{piece.Object}", piece.Bytes);
                if (await CheckedObject.ReadAsync(location, cluster[0].Group, listed, Sample.Token) is { Error: null })
                {
                    intact.Add(new(piece.First, piece.Last));
                }
            }

            Assert.NotNull(corrupt);
            Assert.Equal([new IndexRange(new(1), cluster.Last)], IndexRange.Join(intact));
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public async Task A_segment_that_cannot_be_read_is_replaced()
    {
        var location = new ArchiveLocation(new DiagnosingStore(_store), Sample.Cluster, ArchiveKeys.None);
        LogPart part = Sample.Part(Sample.Command(2, seconds: 2));
        await SealedSegmentStore.SendAsync(location, Sample.Part(Sample.Command(1, seconds: 1)), Sample.Token);
        await SealedSegmentStore.SendAsync(location, part, Sample.Token);
        await location.ListAsync(Sample.Group, Sample.Token);
        string name = Pick("segment");
        byte[] unreadable = _store.Objects[name];
        _store.Before = (call, each) => FailIf(call == "read" && each == name && _store.Objects[name] == unreadable);

        Assert.True(await SealedSegmentStore.SendAsync(location, part, Sample.Token));

        Assert.NotSame(unreadable, _store.Objects[name]);
    }

    [Fact]
    public void Cleanup_keeps_a_snapshot_without_its_last_part_if_restore_points_depend_on_it() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            string lost = Pick("base");
            string survivor = $"{(BasePartName)ObjectName.Parse(lost)! with { BytesOfAll = null }}";
            await cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token);
            _store.Objects[survivor] = _store.Objects[lost];
            _store.Objects.Remove(lost);

            cluster.Lead(1);
            await world.DelayAsync(Seconds(300));

            await ExpectVerifiedAsync(cluster);
            Assert.Contains(survivor, _store.Objects.Keys);
        });

    [Fact]
    public void During_a_key_rotation_followers_verify_and_afterwards_the_new_key_restores_an_idle_cluster() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world, new(Sample.Key(1)));
            var keys = new ArchiveKeys(Sample.Key(2), Sample.Key(1));
            foreach (int follower in (int[])[1, 2])
            {
                await cluster.RestartAsync(follower, keys: keys);
                await WriteAsync(world, cluster, wait: 60);
                await ExpectVerifiedAsync(cluster, keys);
                Assert.Empty(cluster[follower].Store.Changed);
            }

            cluster.Lead(1);
            await cluster.RestartAsync(0, keys: keys);
            await world.DelayAsync(Seconds(330));

            // Sealing deletes the only tail with the new key, and leaves those with the old key.
            _store.Objects.Remove(Pick("last tail"));
            await world.DelayAsync(Seconds(60));

            await ExpectVerifiedAsync(cluster, new(Sample.Key(2)));
            Assert.Equal(2, NamesOf<BasePartName>(_store).Count);
            Assert.Equal(0, cluster[1].Archiver.Repairs);
        });

    [Theory]
    [InlineData("deleted", true)]
    [InlineData("zeroed", true)]
    [InlineData("zeroed", false)]
    public void A_damaged_skip_marker_is_rewritten_or_covered_by_a_snapshot(string damage, bool canDelete) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            cluster.SkipLast();
            await world.DelayAsync(Seconds(10));
            string marker = Assert.Single(NamesOf<SkipName>(_store), static name =>
                ObjectName.Parse(name) is SkipName { Command: null }
            );

            _store.Before = (call, _) => FailIf(!canDelete && call == "delete", ArchiveError.Refused);
            ObjectDamages[damage](_store, marker);
            await world.DelayAsync(Seconds(90));

            await ExpectVerifiedAsync(cluster);
            Assert.Equal(canDelete ? 0 : 1, NamesOf<BasePartName>(_store).Count);
            if (canDelete)
            {
                SkipName[] names = [(SkipName)ObjectName.Parse(marker)!];
                Assert.Single(await SkipMark.ReadAsync(_store, names, ArchiveKeys.None, Sample.Token));
            }
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_snapshot_with_an_entry_that_was_skipped_later_is_replaced(bool lacksCommandMarker) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            List<string> older = NamesOf<BasePartName>(_store);
            cluster.Write();
            await cluster[cluster.Leader].Archiver.SendBaseAsync(cluster[cluster.Leader].Group, Sample.Token);
            _store.Drops = name => lacksCommandMarker && ObjectName.Parse(name) is SkipName { Command: not null };
            cluster.SkipLast();
            await world.DelayAsync(Seconds(5));
            _store.Drops = static _ => false;

            older.ForEach(name => _store.Objects.Remove(name));
            bool hasAlerted = false;
            for (int second = 0; second < 150; second++)
            {
                await world.DelayAsync(Seconds(1));
                hasAlerted |= second < 60 && cluster.Troubles.Length > 0;
            }

            Assert.True(hasAlerted);
            await ExpectVerifiedAsync(cluster);
            Assert.Contains(NamesOf<BasePartName>(_store), name =>
                ((BasePartName)ObjectName.Parse(name)!).Base.Last.Index == cluster.Last
            );
        });

    [Fact]
    public void A_problem_that_no_snapshot_fixes_causes_only_one_upload() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 5);

            _store.Before = static (call, _) => FailIf(call == "delete", ArchiveError.Refused);
            _store.Objects[(Sample.Tail(1) with { Time = cluster.Now.AddDays(1) }).ToString()] = [1];
            await world.DelayAsync(Seconds(150));

            Assert.Equal(3, cluster.Troubles.Length);
            Assert.Single(NamesOf<BasePartName>(_store));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_has_the_time_of_its_last_write(bool isCompacted) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            DateTimeOffset written = cluster.Now;
            cluster.WriteMany(2, 600_000);
            await world.DelayAsync(Seconds(2));
            cluster[0].Group.Start = isCompacted ? cluster.Last : default;

            ArchivedBase sent = await cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token);

            Assert.Equal(written, sent.Name.Time);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stray_object_for_a_later_entry_is_named_and_stops_no_upload(bool isSegment) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 5);
            var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 999), Sample.Noon, 1);
            string stray = isSegment
                ? $"{new LogName(Sample.Cluster, Sample.Group, Sample.Epoch, new(998), new(999), Sample.Noon)}"
                : $"{new BasePartName(name, 0, BytesOfAll: null)}";

            _store.Objects[stray] = [1];
            cluster.Lead(1);
            await WriteAsync(world, cluster, wait: 60);

            Assert.Contains(stray, Assert.Single(cluster.Troubles), StringComparison.Ordinal);
            _store.Objects.Remove(stray);
            await world.DelayAsync(Seconds(25));
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void Each_incident_is_counted_and_its_alert_blames_no_older_damage() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            string old = Pick("first tail");
            ObjectDamages["zeroed"](_store, old);
            await world.DelayAsync(Seconds(25));
            _store.Objects.Remove(Pick("last tail"));
            await world.DelayAsync(Seconds(60));
            await ExpectVerifiedAsync(cluster);
            long repairs = cluster[0].Archiver.Repairs;

            await WriteAsync(world, cluster, wait: 25);
            _store.Drops = static _ => true;
            _store.Objects.Remove(Pick("last tail"));
            await world.DelayAsync(Seconds(40));

            Assert.Equal(repairs + 1, cluster[0].Archiver.Repairs);
            Assert.DoesNotContain(old, cluster[0].Archiver.Health.Trouble, StringComparison.Ordinal);
            Assert.Contains("graft archive snapshot", cluster[0].Archiver.Health.Trouble, StringComparison.Ordinal);
        });

    [Fact]
    public void An_unexpected_exception_raises_an_alert_and_ends_no_loop() =>
        Play(async world =>
        {
            _store.Before = static (_, _) => throw new InvalidOperationException("A defect.");
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await WriteAsync(world, cluster, wait: 2);
            Assert.Equal(["A defect.", "A defect.", "A defect."], cluster.Troubles);

            _store.Before = static (_, _) => { };
            await world.DelayAsync(Seconds(40));

            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void Cleanup_deletes_an_interrupted_upload_but_keeps_a_snapshot_that_lost_a_part() =>
        Play(async world =>
        {
            var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 1), Sample.Noon, 1);
            string survivor = new BasePartName(name, 1, BytesOfAll: 9).ToString();
            string interrupted = new BasePartName(name with { Upload = 2 }, 0, BytesOfAll: null).ToString();
            (_store.Objects[survivor], _store.Objects[interrupted]) = ([], []);

            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            cluster.Lead(1);
            await world.DelayAsync(Seconds(300));

            Assert.DoesNotContain(interrupted, _store.Objects.Keys);
            Assert.Contains(survivor, _store.Objects.Keys);
        });

    [Fact]
    public void Heartbeats_continue_only_while_all_writes_are_uploaded_and_reveal_deleted_tails() =>
        Play(async world =>
        {
            var keys = new ArchiveKeys(Sample.Key(1));
            var source = new GroupSource(_store, keys, Sample.Cluster, Sample.Group);
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world, keys);
            await world.DelayAsync(Seconds(600));
            HeartbeatName idle = (await source.FindHeartbeatAsync(cluster.Now, Sample.Token))!;
            Assert.Equal(cluster.Last, idle.Index);
            Assert.InRange(cluster.Now - idle.Time, TimeSpan.Zero, Seconds(301));

            _store.Before = static (call, name) => FailIf(call == "put" && ObjectName.Parse(name) is TailName);
            await WriteAsync(world, cluster, wait: 320);
            Assert.Equal(idle, await source.FindHeartbeatAsync(cluster.Now, Sample.Token));

            Assert.NotNull(await ListAsync(cluster, keys));
            _store.Objects.Remove(Pick("last tail"));
            Assert.Null(await ListAsync(cluster, keys));
            _store.Objects[$"{idle with { Time = cluster.Now }}"] = _store.Objects[$"{idle}"];
            Assert.Null(await source.FindHeartbeatAsync(cluster.Now, Sample.Token));
        });
}
