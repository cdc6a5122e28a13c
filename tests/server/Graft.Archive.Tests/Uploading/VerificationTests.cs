using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <summary>Tests, in virtual time, that nodes report only restorable points, and repair the archive.</summary>
public sealed partial class VerificationTests : IDisposable
{
    private static readonly Dictionary<string, Action<MemoryStore, string>> ObjectDamages = new(StringComparer.Ordinal)
    {
        ["deleted"] = static (store, name) => store.Objects.Remove(name),
        ["emptied"] = static (store, name) => store.Objects[name] = [],
        ["truncated"] = static (store, name) => store.Objects[name] = store.Objects[name][..^1],
        ["extended"] = static (store, name) => store.Objects[name] = [.. store.Objects[name], 0],
        ["zeroed"] = static (store, name) => store.Objects[name] = new byte[store.Objects[name].Length],
        ["swapped"] = static (store, name) => store.Objects[name] = store.Objects.First(each => each.Key != name).Value,
        ["renamed"] = static (store, name) =>
        {
            store.Objects[$"{name}.bak"] = store.Objects[name];
            store.Objects.Remove(name);
        },
        ["flipped without a trace in listings"] = static (store, name) =>
        {
            store.HasVersions = false;
            store.Objects[name][^6] ^= 1;
        },
        ["answers with an error"] = static (store, name) =>
        {
            store.HasVersions = false;
            store.Before = (call, each) => FailIf(call == "read" && each == name);
        },
        ["listed but unreadable"] = static (store, name) =>
        {
            store.HasVersions = false;
            store.Before = (call, each) => FailIf(call == "read" && each == name, ArchiveError.NotFound);
        },
    };

    private static readonly Dictionary<string, Action<MemoryStore>> StoreDamages = new(StringComparer.Ordinal)
    {
        ["emptied"] = static store => store.Objects.Clear(),
        ["without tails"] = static store => NamesOf<TailName>(store).ForEach(name => store.Objects.Remove(name)),
        ["with a corrupt tail from the future"] = static store => store.Objects[Sample.Tail(1).ToString()] = [1],
        ["drops all uploads"] = static store => store.Drops = static _ => true,
        ["drops tails"] = static store => store.Drops = static name => ObjectName.Parse(name) is TailName,
        ["emptied, and drops snapshots"] = static store =>
        {
            store.Objects.Clear();
            store.Drops = static name => ObjectName.Parse(name) is BasePartName;
        },
        ["emptied, and rejects snapshots"] = static store =>
        {
            store.Objects.Clear();
            store.Before = static (call, name) => FailIf(call == "put" && ObjectName.Parse(name) is BasePartName);
        },
        ["rejects uploads"] = static store => store.Before = static (call, _) => FailIf(call == "put"),
        ["rejects reads"] = static store => store.Before = static (call, _) => FailIf(call == "read"),
        ["rejects listings"] = static store => store.Before = static (call, _) => FailIf(call == "list"),
        ["unreachable"] = static store => store.Before = static (_, _) => FailIf(true, ArchiveError.Away),
    };

    private readonly MemoryStore _store = new();

    private DiagnosingStore Reader => field ??= new(_store);

    public static TheoryData<string, string, bool> Damages()
    {
        var all = new TheoryData<string, string, bool>();
        foreach (bool isBusy in (bool[])[false, true])
        {
            foreach (string damage in StoreDamages.Keys)
            {
                all.Add("store", damage, isBusy);
            }

            foreach (string target in (string[])["base", "segment", "first tail", "last tail"])
            {
                foreach (string damage in ObjectDamages.Keys)
                {
                    all.Add(target, damage, isBusy);
                }
            }
        }

        return all;
    }

    public void Dispose() => _store.Dispose();

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Damages))]
    public void Damage_raises_an_alert_within_a_minute_unless_a_restore_matches_the_log(
        string target,
        string damage,
        bool isBusy
    ) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);

            if (target == "store")
            {
                StoreDamages[damage](_store);
            }
            else
            {
                ObjectDamages[damage](_store, Pick(target));
            }

            bool hasAlerted = false;
            for (int second = 0; second < 60; second++)
            {
                if (isBusy && second % 10 == 0)
                {
                    cluster.Write();
                }

                await world.DelayAsync(Seconds(1));
                hasAlerted |= cluster.Troubles.Length > 0;
            }

            Assert.True(hasAlerted || target == "store", "No alert was raised.");
            Assert.True(cluster.Troubles.Length > 0 || await CanRestoreAsync(cluster), "The damage is unreported.");
            (_store.Before, _store.Drops) = (static (_, _) => { }, static _ => false);
            await world.DelayAsync(Seconds(120));
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void A_corrupt_last_tail_is_repaired_even_if_the_logs_were_compacted() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            cluster[0].Group.Start = cluster.Last;

            _store.Objects[Pick("last tail")] = [1];
            await world.DelayAsync(Seconds(90));

            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void A_write_counts_only_once_it_was_read_back() =>
        Play(async world =>
        {
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            Assert.All(cluster.Members, static member => Assert.Null(member.Restorable));
            DateTimeOffset first = world.Time.GetUtcNow();
            await WriteAsync(world, cluster, wait: 30);
            LogIndex verified = cluster.Last;
            _store.Drops = static _ => true;

            await WriteAsync(world, cluster, wait: 30);

            RestorableState point = cluster[1].Restorable!;
            Assert.Equal((verified, verified, first, first), (point.Last, point.Covered, point.Since, point.Until));
            Assert.InRange(point.Lag, Seconds(28), Seconds(30));
            Assert.Equal((false, true), (point.HasOwn, point.HasOthers));
            Assert.Equal((true, false), (cluster[0].Restorable!.HasOwn, cluster[0].Restorable!.HasOthers));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_with_another_store_or_key_alerts_and_leaves_the_archive_alone(bool hasOtherStore) =>
        Play(async world =>
        {
            using var separate = new MemoryStore();
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);

            await cluster.RestartAsync(1, hasOtherStore ? separate : null, hasOtherStore ? null : new(Sample.Key(1)));
            await WriteAsync(world, cluster, wait: 60);

            Assert.Equal(cluster[1].Archiver.Health.Trouble, Assert.Single(cluster.Troubles));
            await world.DelayAsync(Seconds(600));
            Assert.True(cluster[1].Restorable is not { HasOthers: true });
            Assert.True(hasOtherStore || cluster[1].Store.Changed.Count == 0);
            await cluster.RestartAsync(1);
            await world.DelayAsync(Seconds(10));
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void Separate_stores_are_never_verified_by_another_node_whoever_leads() =>
        Play(async world =>
        {
            using MemoryStore second = new(),
                third = new();
            await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
            await cluster.RestartAsync(1, second);
            await cluster.RestartAsync(2, third);

            await WriteAsync(world, cluster, wait: 60);
            Assert.Equal(2, cluster.Troubles.Length);
            foreach (int leader in (int[])[1, 2])
            {
                cluster.Lead(leader);
                await world.DelayAsync(Seconds(60));
            }

            Assert.DoesNotContain(cluster.Members, static member => member.Restorable is { HasOthers: true });
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_store_that_drops_snapshots_causes_no_upload_loop() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            int uploads = 0;
            _store.Objects.Clear();
            _store.Drops = name => ObjectName.Parse(name) is BasePartName && ++uploads > 0;

            await world.DelayAsync(Seconds(3600));

            // Each node makes at most five attempts until the pause reaches 15 minutes.
            Assert.InRange(uploads, 5, 3 * 9);
            Assert.Equal(3, cluster.Troubles.Length);
        });

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void After_a_key_change_the_new_key_alone_restores_the_newest_point(bool hadKey, bool keepsOldKey) =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(
                world,
                hadKey ? new(Sample.Key(1)) : null
            );
            var keys = new ArchiveKeys(keepsOldKey ? [Sample.Key(2), Sample.Key(1)] : [Sample.Key(2)])
            {
                AcceptsPlain = true,
            };

            for (int node = 0; node < 3; node++)
            {
                await cluster.RestartAsync(node, keys: keys);
            }

            cluster.Lead(1);
            await world.DelayAsync(Seconds(10));

            await ExpectVerifiedAsync(cluster, new(Sample.Key(2)));
        });

    [Fact]
    public void A_library_change_is_followed_by_a_base_snapshot() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);

            cluster.Write();
            cluster.LibraryChange = cluster.Last;
            await world.DelayAsync(Seconds(20));

            Assert.Equal(cluster.LibraryChange, (await ListAsync(cluster, ArchiveKeys.None))!.Bases[^1].Last);
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void After_quorum_recovery_the_earlier_epoch_does_not_count() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);

            cluster.Epoch = cluster.Epoch.Next(1);
            cluster.Lead(2);
            foreach (ArchivedCluster.Member member in cluster.Members)
            {
                member.Group.Start = cluster.Last;
            }

            Assert.All(cluster.Members, static member => Assert.Null(member.Restorable));
            await WriteAsync(world, cluster, wait: 60);
            await ExpectVerifiedAsync(cluster);
        });

    [Fact]
    public void A_requested_snapshot_fails_if_the_store_drops_it() =>
        Play(async world =>
        {
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            _store.Drops = static _ => true;

            await Sample.FailAsync(ArchiveError.NotFound, () =>
                cluster[0].Archiver.SendBaseAsync(cluster[0].Group, Sample.Token)
            );
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Rounds_and_restarts_neither_list_old_history_nor_read_verified_objects() =>
        Play(async world =>
        {
            const int Old = 3000;
            for (ulong upload = 0; upload < Old; upload++)
            {
                var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 1), Sample.Noon, 1);
                _store.Objects[new BasePartName(name, (int)upload, BytesOfAll: null).ToString()] = [];
            }

            _store.Before = static (call, name) =>
                FailIf(call == "delete" && ObjectName.Parse(name) is BasePartName, ArchiveError.Refused);
            await using ArchivedCluster cluster = await StartWithFullChainAsync(world);
            await cluster.RestartAsync(1);
            await world.DelayAsync(Seconds(30));
            int reads = 0;
            _store.Before = (call, _) => reads += call == "read" ? 1 : 0;
            IReadOnlyList<string> saved = cluster.ChecksOf(1);
            var verifier = new GroupVerifier(
                new(_store, Sample.Cluster, ArchiveKeys.None),
                cluster[1].Group,
                new(9),
                new() { LoadChecks = _ => saved },
                new(world.Time)
            );
            await verifier.PollAsync(Sample.Token);

            // The three tails and the probe, but neither the base snapshot nor the segment.
            Assert.Equal(4, reads);
            await world.DelayAsync(Seconds(30));
            (long listed, reads) = (_store.Listed, 0);
            await verifier.PollAsync(Sample.Token);
            Assert.InRange(_store.Listed - listed, 1, 20);
            Assert.Equal(1, reads);
            Assert.Equal(cluster.Last, verifier.Restorable!.Last);
        });

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static void Play(Func<WorldContext, Task> story) => WorldContext.Run(1, story, TimeSpan.FromDays(3));

    private static void FailIf(bool condition, ArchiveError error = ArchiveError.Failed)
    {
        if (condition)
        {
            throw new ArchiveException(error, "The store rejects the request.");
        }
    }

    private static List<string> NamesOf<T>(MemoryStore store) =>
        [.. store.Objects.Keys.Where(static name => ObjectName.Parse(name) is T)];

    private static async Task WriteAsync(WorldContext world, ArchivedCluster cluster, double wait)
    {
        cluster.Write();
        await world.DelayAsync(Seconds(wait));
    }

    private string Pick(string target) =>
        target switch
        {
            "base" => NamesOf<BasePartName>(_store)[^1],
            "segment" => NamesOf<LogName>(_store)[^1],
            "first tail" => NamesOf<TailName>(_store)[0],
            _ => NamesOf<TailName>(_store)[^1],
        };

    // The newest point needs a base snapshot, a sealed segment and three tails, and the nodes' logs are compacted.
    private async Task<ArchivedCluster> StartWithFullChainAsync(WorldContext world, ArchiveKeys? keys = null)
    {
        var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
        cluster.Write();
        for (int node = 0; node < 3; node++)
        {
            await cluster.StopAsync(node);
        }

        NamesOf<TailName>(_store).ForEach(name => _store.Objects.Remove(name));
        for (int node = 0; node < 3; node++)
        {
            cluster.Start(node, cluster.Last, keys: keys);
            await world.DelayAsync(Seconds(1));
        }

        await WriteAsync(world, cluster, wait: 90);
        for (int node = 0; node < 3; node++)
        {
            cluster[node].Group.Start = cluster.Last;
        }

        for (int tail = 0; tail < 3; tail++)
        {
            await WriteAsync(world, cluster, wait: 10);
        }

        await world.DelayAsync(Seconds(20));
        await ExpectVerifiedAsync(cluster, keys);
        Assert.Equal(3, NamesOf<TailName>(_store).Count);
        return cluster;
    }

    private async Task ExpectVerifiedAsync(ArchivedCluster cluster, ArchiveKeys? keys = null)
    {
        Assert.Empty(cluster.Troubles);
        Assert.All(cluster.Members, member =>
            Assert.Equal((cluster.Last, TimeSpan.Zero), (member.Restorable?.Covered, member.Restorable?.Lag))
        );
        Assert.True(await CanRestoreAsync(cluster, keys), "The nodes report a point that can't be restored.");
    }

    private async Task<GroupHistory?> ListAsync(ArchivedCluster cluster, ArchiveKeys keys)
    {
        GroupListing found = await new GroupSource(Reader, keys, Sample.Cluster, Sample.Group).ReadAsync(Sample.Token);
        return found.FindLaterWrites(cluster.Now) is null
            ? found.Histories.FirstOrDefault(each => each.Epoch == cluster.Epoch)
            : null;
    }

    // Reads the archive as a restore does, independently of the verifier, and compares the result with the log.
    private async Task<bool> CanRestoreAsync(ArchivedCluster cluster, ArchiveKeys? keys = null)
    {
        keys ??= ArchiveKeys.None;
        GroupHistory? history = await ListAsync(cluster, keys);
        while (history?.PlanTo(cluster.Last).Plan is { } plan)
        {
            try
            {
                using BaseDownload? download = plan.Base?.Open(Reader, keys);
                while (download is not null && await download.ReadAsync(new byte[4096], Sample.Token) > 0) { }

                var entries = new List<StoredEntry>();
                using var reader = new PlanReader(Reader, keys, history, plan);
                while (await reader.ReadAsync(Sample.Token) is { Count: > 0 } page)
                {
                    entries.AddRange(page);
                }

                return cluster
                    .Log.Skip((int)(plan.Base?.Last.Value ?? 0))
                    .Select(static entry => (entry.Id, entry.Checksum))
                    .SequenceEqual(entries.Select(static entry => (entry.Id, entry.Checksum)));
            }
            catch (ArchiveException failure)
            {
                history = failure is { Error: ArchiveError.Damaged or ArchiveError.Unreadable, Object: { } name }
                    ? history.Without(name)
                    : null;
            }
        }

        return false;
    }
}
