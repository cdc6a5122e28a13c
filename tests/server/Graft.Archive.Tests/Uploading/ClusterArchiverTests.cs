using Graft.Consensus;
using Graft.Storage;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <summary>Tests, in virtual time, that three nodes archive their log despite node and store failures.</summary>
public sealed class ClusterArchiverTests : IDisposable
{
    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public void A_write_is_in_the_archive_a_second_later_and_an_idle_cluster_sends_only_heartbeats() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await world.DelayAsync(Seconds(5));
            Assert.Empty(_store.Objects);

            cluster.Write();
            await world.DelayAsync(Seconds(1.1));

            await ExpectAllAsync(cluster);
            int objects = _store.Objects.Count;
            await world.DelayAsync(Seconds(600));
            Assert.Single(_store.Objects.Keys, static name => ObjectName.Parse(name) is HeartbeatName);
            Assert.Equal(objects + 1, _store.Objects.Count);
        });

    /// <summary>The documentation on continuous backup extrapolates these counts to a month.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public void One_write_per_second_costs_a_bounded_number_of_requests() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            var requests = new Dictionary<string, int>();
            for (int second = 0; second < 2 * 3600; second++)
            {
                // Count only the second hour, when a steady state has been reached.
                if (second == 3600)
                {
                    _store.Before = (what, _) => requests[what] = requests.GetValueOrDefault(what) + 1;
                }

                cluster.Write();
                await world.DelayAsync(Seconds(1));
            }

            Assert.InRange(requests["put"], 2400, 3600);
            Assert.InRange(requests["delete"], 2400, 3600);

            // Each of the three nodes lists and probes every 20 seconds, and reads each object once.
            Assert.InRange(requests["list"], 1080, 2000);
            Assert.InRange(requests["read"], 1, (3 * requests["put"]) + 540 + 150);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Tails_are_replaced_by_sealed_segments() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            for (int i = 0; i < 400; i++)
            {
                cluster.Write();
                await world.DelayAsync(Seconds(10));
            }

            Assert.Single(_store.Objects.Keys, static name => ObjectName.Parse(name) is LogName);
            Assert.InRange(_store.Objects.Keys.Count(static name => ObjectName.Parse(name) is TailName), 30, 50);
            await ExpectAllAsync(cluster);

            // Each member may discard the sealed entries, and no others.
            await world.DelayAsync(Seconds(601));
            LogIndex sealedThrough = _store
                .Objects.Keys.Select(ObjectName.Parse)
                .OfType<LogName>()
                .Select(static name => name.Last)
                .Max();
            Assert.All(cluster.Members, member => Assert.Equal(sealedThrough, member.Needed.Above(Sample.Group)));
        });

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void Whatever_fails_no_entry_is_missing(ulong seed) =>
        Play(
            async world =>
            {
                var random = new SeededRandom(seed);
                await using var cluster = new ArchivedCluster(_store, world.Time, seed);
                for (int step = 0; step < 200; step++)
                {
                    await StepAsync(world, cluster, random);
                }

                cluster.SetMood(StoreMood.Well);
                cluster.Write();
                await world.DelayAsync(Seconds(120));

                await ExpectAllAsync(cluster);
                Assert.All(cluster.Members, static member => Assert.Equal("", member.Archiver.Health.Trouble));
            },
            seed
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_backlog_is_uploaded_once_and_in_parallel() =>
        Play(async world =>
        {
            const int Pieces = 40;
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            await world.DelayAsync(Seconds(5));
            WeakStore store = cluster[0].Store;
            store.Latency = TimeSpan.FromMilliseconds(50);
            int changed = store.Changed.Count;
            cluster.WriteMany(Pieces, 9_000_000);
            DateTimeOffset begun = world.Time.GetUtcNow();

            while ((await ReadAsync()).LastLogged < cluster.Last)
            {
                await world.DelayAsync(TimeSpan.FromMilliseconds(10));
            }

            TimeSpan taken = world.Time.GetUtcNow() - begun;
            Assert.InRange(taken, Seconds(0.5), Seconds(2.2));
            Assert.Equal(4, store.CallsAtOnce);
            Assert.InRange(store.Changed.Count - changed, Pieces, Pieces + 10);
            await ExpectAllAsync(cluster);
        });

    [Fact]
    public void A_store_that_is_away_raises_an_alarm_after_a_minute_until_it_is_back() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            await world.DelayAsync(Seconds(2));
            cluster.SetMood(StoreMood.Away);
            DateTimeOffset away = world.Time.GetUtcNow();
            cluster.Write();
            await world.DelayAsync(Seconds(50));
            Assert.Equal("", cluster[0].Archiver.Health.Trouble);

            await world.DelayAsync(Seconds(20));
            ArchiveHealth health = cluster[0].Archiver.Health;
            Assert.Equal("It's away.", health.Trouble);
            Assert.InRange(health.Since!.Value, away, away + Seconds(2));
            Assert.InRange(health.Behind, Seconds(65), Seconds(70));

            cluster.SetMood(StoreMood.Well);
            await world.DelayAsync(Seconds(20));
            Assert.Equal(new ArchiveHealth(TimeSpan.Zero, null, ""), cluster[0].Archiver.Health);
            await ExpectAllAsync(cluster);
        });

    [Fact]
    public void The_first_alarm_about_failing_uploads_names_the_error() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            await world.DelayAsync(Seconds(12));
            _store.Before = static (call, _) =>
                _ = call == "put" ? throw new ArchiveException(ArchiveError.Away, "It's read-only.") : "";

            cluster.Write();
            for (int second = 0; second < 70 && cluster[0].Archiver.Health.Trouble.Length == 0; second++)
            {
                await world.DelayAsync(Seconds(1));
            }

            Assert.StartsWith("It's read-only.", cluster[0].Archiver.Health.Trouble, StringComparison.Ordinal);
        });

    [Fact]
    public void A_store_that_has_never_worked_raises_an_alarm_at_once() =>
        Play(async world =>
        {
            _store.Before = static (_, _) => throw new ArchiveException(ArchiveError.Away, "It's away.");
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);

            await world.DelayAsync(Seconds(2));
            Assert.Equal("It's away.", cluster[0].Archiver.Health.Trouble);

            _store.Before = static (_, _) => { };
            await world.DelayAsync(Seconds(20));
            Assert.Equal("", cluster[0].Archiver.Health.Trouble);
        });

    [Fact]
    public void A_store_that_hangs_raises_an_alarm_too() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await world.DelayAsync(Seconds(2));
            cluster.SetMood(StoreMood.Hanging);
            cluster.Write();

            await world.DelayAsync(Seconds(95));

            Assert.Equal("It doesn't answer.", cluster[0].Archiver.Health.Trouble);
        });

    [Fact]
    public void Forced_compaction_triggers_a_base_and_the_gap_is_reported() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            await world.DelayAsync(Seconds(2));
            LogIndex before = cluster.Last;
            cluster.SetMood(StoreMood.Away);
            for (int i = 0; i < 100; i++)
            {
                cluster.Write();
            }

            // The disk is nearly full.
            for (int node = 0; node < 3; node++)
            {
                cluster[node].Needed.IsSuspended = true;
                cluster.Cut(node);
            }

            LogIndex cut = cluster.Last;
            cluster.SetMood(StoreMood.Well);
            cluster.Write();
            await world.DelayAsync(Seconds(120));

            GroupHistory history = await ReadAsync();
            MissingRestorePoints missing = Assert.Single(history.Missing);
            Assert.Equal(new IndexRange(before.Next, cut), missing.Entries);
            Assert.Contains(history.Restorable, range => range.Contains(cluster.Last));
            Assert.Single(history.Bases);
            Assert.DoesNotContain(cluster[0].Store.Changed, static name => ObjectName.Parse(name) is BasePartName);
        });

    [Fact]
    public void Entries_that_a_new_leader_lacks_come_from_another_member() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.SetMood(StoreMood.Away);
            for (int i = 0; i < 100; i++)
            {
                cluster.Write();
            }

            // Node 1 received a snapshot, so it lacks the earlier entries.
            await cluster.StopAsync(1);
            cluster.Start(1, cluster.Last);
            cluster.Lead(1);
            cluster.Write();
            cluster.SetMood(StoreMood.Well);
            await world.DelayAsync(Seconds(120));

            GroupHistory history = await ReadAsync();

            Assert.Contains(history.Restorable, range => range.Contains(cluster.Last));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_copied_cluster_changes_nothing_in_the_archive(bool isAhead) =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            for (int i = 0; i < 10; i++)
            {
                cluster.Write();
            }

            await world.DelayAsync(Seconds(5));
            StoredEntry[] image = [.. cluster.Log];
            cluster.Write();
            await world.DelayAsync(Seconds(5));

            await using var copy = new ArchivedCluster(_store, world.Time, seed: 2, image);
            for (int i = 0; i < (isAhead ? 10 : 0); i++)
            {
                copy.Write();
            }

            // Long enough for heartbeats, and in the full tier for a sealed segment and a cleanup.
            for (int i = 0; i < TestTier.Size(2, 11); i++)
            {
                cluster.Write();
                copy.Write();
                await world.DelayAsync(Seconds(470));
            }

            Assert.All(copy.Members, static member => Assert.Empty(member.Store.Changed));
            Assert.All(copy.Members, static member =>
                Assert.Contains(
                    "Another cluster with the same ID",
                    member.Archiver.Health.Trouble,
                    StringComparison.Ordinal
                )
            );
            Assert.All(cluster.Members, static member => Assert.Equal("", member.Archiver.Health.Trouble));
            await ExpectAllAsync(cluster);

            // The copy does not retain its log for another cluster's archive.
            copy.Cut(0);
            Assert.Equal(copy.Last, copy[0].Group.Start);
        });

    [Fact]
    public void A_copy_that_begins_where_the_archive_ends_is_noticed_within_a_minute() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            cluster.Write();
            await world.DelayAsync(Seconds(5));
            await using var copy = new ArchivedCluster(_store, world.Time, seed: 2, [.. cluster.Log]);
            await world.DelayAsync(Seconds(5));
            copy.Write();
            cluster.Write();

            await world.DelayAsync(Seconds(70));

            Assert.Contains(cluster.Members.Concat(copy.Members), static member =>
                member.Archiver.Health.Trouble.Length > 0
            );
        });

    public static TheoryData<ulong> Seeds() => [.. Enumerable.Range(1, 4).Select(static seed => (ulong)seed)];

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static void Play(Func<WorldContext, Task> story, ulong seed = 1) =>
        WorldContext.Run(seed, story, TimeSpan.FromDays(3));

    private static async Task StepAsync(WorldContext world, ArchivedCluster cluster, SeededRandom random)
    {
        int node = random.Next(0, 2);
        switch (random.Next(0, 19))
        {
            case 0:
                cluster.Lead(node);
                break;
            case 1:
                cluster.SetMood((StoreMood)random.Next(0, 5));
                break;
            case 2:
                cluster[node].Store.Mood = (StoreMood)random.Next(0, 5);
                break;
            case 3:
                // Kill and restart the node.
                LogIndex start = cluster[node].Group.Start;
                await cluster.StopAsync(node);
                cluster.Start(node, start);
                break;
            case < 8:
                cluster.Cut(node);
                break;
            case 8:
                await world.DelayAsync(TimeSpan.FromMinutes(random.Next(0, 30)));
                break;
            default:
                for (int i = random.Next(0, 4); i > 0; i--)
                {
                    cluster.Write(random.Next(0, 99) == 0 ? 3_000_000 : 20);
                }

                await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(0, 2999)));
                break;
        }
    }

    private async Task<GroupHistory> ReadAsync() =>
        Assert.Single(
            (await new InventoryReader(_store, Sample.Cluster, ArchiveKeys.None).ReadAsync(Sample.Token)).Histories
        );

    // Asserts that every entry can be restored and matches the entry that was written.
    private async Task ExpectAllAsync(ArchivedCluster cluster)
    {
        GroupHistory history = await ReadAsync();
        Assert.Equal([new IndexRange(new(1), cluster.Last)], history.Restorable);
        RestorePlan plan = history.PlanTo(cluster.Last).Plan!;
        ulong next = (plan.Base?.Last.Value ?? 0) + 1;
        using var reader = new PlanReader(_store, ArchiveKeys.None, history, plan);
        while (await reader.ReadAsync(Sample.Token) is { Count: > 0 } page)
        {
            foreach (StoredEntry entry in page)
            {
                Assert.Equal(cluster.Log[(int)next - 1].Checksum, entry.Checksum);
                next++;
            }
        }

        Assert.Equal(cluster.Last.Value + 1, next);
    }
}
