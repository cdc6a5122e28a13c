using Graft.Consensus;
using Graft.Testing;

namespace Graft.Archive.Tests;

/// <summary>Tests that a restore returns the requested point or fails.</summary>
public sealed class ExactRestoreTests : IDisposable
{
    private const int TwoDays = 2 * 24 * 60;

    private readonly LedgerArchive _archive = new();

    public void Dispose() => _archive.Dispose();

    [Theory]
    [InlineData("gap")]
    [InlineData("corrupt table")]
    [InlineData("corrupt entries")]
    [InlineData("listed but gone")]
    [InlineData("skip marker")]
    [InlineData("incomplete snapshot")]
    public async Task The_latest_point_becomes_an_older_one_only_on_request(string damage)
    {
        _archive.Insert(1, 2, 3, 4);
        _archive.Seal(1, 2);
        string tail = _archive.Tail(3, 3);
        IDictionary<string, byte[]> objects = _archive.Store.Objects;
        switch (damage)
        {
            case "gap":
                objects.Remove(tail);
                _archive.Tail(4, 4);
                break;
            case "corrupt table":
                objects[tail][20] ^= 1;
                break;
            case "corrupt entries":
                objects[tail][^1] ^= 1;
                break;
            case "listed but gone":
                _archive.Store.Before = (_, name) => _ = name == tail ? throw ArchiveException.NotFound("", name) : "";
                break;
            case "skip marker":
                objects.Remove(tail);
                var marker = new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(3));
                await SkipMark.WriteAsync(_archive.Store, marker, ArchiveKeys.None, Sample.Token);
                break;
            default:
                objects.Remove(tail);
                var snapshot = BaseName.Create(
                    Sample.Cluster,
                    Sample.Group,
                    Sample.Epoch,
                    Sample.NoOp(4).Id,
                    At(4).Time!.Value
                );
                objects[$"{new BasePartName(snapshot, 0, null)}"] = [];
                break;
        }

        await Assert.ThrowsAsync<RestorePointUnavailableException>(() => _archive.RestoreAsync(RestorePoint.Newest));
        await Assert.ThrowsAsync<RestorePointUnavailableException>(() => _archive.RestoreAsync(At(9)));
        Assert.Equal([1, 2], await _archive.RestoreAsync(RestorePoint.Newest, allowsOlder: true));
    }

    [Fact]
    public async Task A_corrupt_tail_that_was_sealed_does_not_matter()
    {
        _archive.Insert(1, 2, 3);
        _archive.Store.Objects[_archive.Tail(1, 2)][20] ^= 1;
        _archive.Seal(1, 2);
        _archive.Tail(3, 3);

        Assert.Equal([1, 2, 3], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_listing_waits_once_for_a_segment_that_may_arrive_out_of_order(bool arrives)
    {
        _archive.Insert(1, 2, 3, 4, 5);
        _archive.Seal(1, 1);
        _archive.Seal(3, 3);
        int listings = 0;
        _archive.Store.Before = (_, prefix) =>
        {
            if (prefix == ObjectName.OfTails(Sample.Cluster) && ++listings == 3 && arrives)
            {
                // The backlog continues, with a new gap.
                _archive.Seal(2, 2);
                _archive.Seal(5, 5);
            }
        };
        GroupSource source = _archive.Source with { UploadClock = new HastyTime(GroupSource.UploadPause) };

        GroupHistory history = Assert.Single(await source.ListAsync(Sample.Token));

        Assert.Equal(3UL, history.Known!.Value.Last.Value);
        Assert.Equal(arrives, history.Missing.Count == 0);
        if (!arrives)
        {
            await source.ListAsync(Sample.Token);
            Assert.Equal(6, listings);
        }
    }

    [Fact]
    public async Task A_failed_restore_names_the_stray_object_and_no_older_damage()
    {
        _archive.Insert(1, 2, 3, 4);
        _archive.Store.Objects[_archive.Tail(1, 1)][20] ^= 1;
        _archive.Seal(1, 2);
        string segment = _archive.Seal(4, 4);
        RestorePointUnavailableException gap = await Assert.ThrowsAsync<RestorePointUnavailableException>(() =>
            _archive.RestoreAsync(RestorePoint.Newest)
        );

        _archive.Store.Objects.Remove(segment);
        var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 999), Sample.Noon, 1);
        _archive.Store.Objects[$"{new BasePartName(name, 0, BytesOfAll: null)}"] = [];
        RestorePointUnavailableException partial = await Assert.ThrowsAsync<RestorePointUnavailableException>(() =>
            _archive.RestoreAsync(RestorePoint.Newest)
        );

        Assert.Equal(segment, $"{gap.Following}");
        Assert.Null(gap.InnerException);
        Assert.Contains($"{name}", partial.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tail_that_only_the_second_listing_shows_is_restored()
    {
        _archive.Insert(1, 2);
        _archive.Seal(1, 1);
        _archive.Store.Before = (_, prefix) =>
            _ = prefix == ObjectName.OfCluster(Sample.Cluster) ? _archive.Tail(2, 2) : "";

        Assert.Equal([1, 2], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_skipped_entry_stays_skipped_without_a_usable_marker(bool isCorrupt)
    {
        _archive.Insert(1, 2, 3);
        _archive.Append(BitConverter.GetBytes(2UL), 4, WriteForm.SkipEntry);
        _archive.Seal(1, 3);
        _archive.Seal(4, 4);
        if (isCorrupt)
        {
            _archive.Store.Objects[$"{new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(2))}"] = [0];
        }

        Assert.Equal([1, 3], await _archive.RestoreAsync(RestorePoint.After(new(3))));
        Assert.Equal([1, 3], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Theory]
    [InlineData(new[] { 1, TwoDays, 10, 20 }, 1, 3)]
    [InlineData(new[] { 1, 600, 601, 20 }, 1, 3)]
    [InlineData(new[] { 1, -TwoDays, 1 - TwoDays, 20 }, 1, 3)]
    [InlineData(new[] { 1, 2, TwoDays, TwoDays }, 2, 4)]
    public async Task A_time_near_a_wrong_clock_is_refused_with_candidates(int[] minutes, int earliest, int latest)
    {
        _archive.Insert(minutes);
        _archive.Seal(1, 2);
        _archive.Seal(3, 4);

        AmbiguousTimeException refused = await Assert.ThrowsAsync<AmbiguousTimeException>(() =>
            _archive.RestoreAsync(At(15))
        );

        Assert.Equal((earliest, latest), ((int)refused.Earliest.Value, (int)refused.Latest.Value));
    }

    [Fact]
    public async Task A_clock_correction_is_noticed_many_segments_later()
    {
        _archive.Insert([1, .. Enumerable.Range(600, 50), 10, .. Enumerable.Range(700, 5)]);
        for (int entry = 1; entry <= 57; entry++)
        {
            _archive.Seal(entry, entry);
        }

        AmbiguousTimeException refused = await Assert.ThrowsAsync<AmbiguousTimeException>(() =>
            _archive.RestoreAsync(At(15))
        );

        Assert.Equal(52UL, refused.Latest.Value);
    }

    [Fact]
    public async Task A_time_before_a_wrong_clock_is_restored()
    {
        _archive.Insert(1, 2, 20, TwoDays, 30);
        _archive.Seal(1, 5);

        Assert.Equal([1, 2], await _archive.RestoreAsync(At(15)));
    }

    [Fact]
    public async Task A_restore_reports_the_time_of_its_last_write_after_a_clock_correction()
    {
        _archive.Insert(1, TwoDays, 30);
        _archive.Seal(1, 3);

        await _archive.RestoreAsync(RestorePoint.Newest);

        Assert.Equal(At(30).Time, _archive.RestoredTime);
    }

    [Fact]
    public async Task An_earlier_epoch_does_not_replace_one_that_lost_its_snapshot()
    {
        _archive.Insert(1, 2);
        _archive.Seal(1, 2);
        LogPart later = Sample.Part(Sample.Command(1000, seconds: 600)) with { Epoch = new(Sample.Epoch.Value * 2) };
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(Sample.Cluster, ArchiveKeys.None, later);
        _archive.Store.Objects[$"{name}"] = content.ToArray();

        await Assert.ThrowsAsync<RestorePointUnavailableException>(() => _archive.RestoreAsync(At(15)));
        await Assert.ThrowsAsync<RestorePointUnavailableException>(() => _archive.RestoreAsync(RestorePoint.Newest));
        Assert.Equal([1, 2], await _archive.RestoreAsync(RestorePoint.Newest, allowsOlder: true));
    }

    [Fact]
    public async Task Unencrypted_entries_are_applied_only_if_allowed()
    {
        _archive.Insert(1, 2, 3);
        _archive.Seal(1, 1);
        _archive.Keys = new(Sample.Key(1));
        _archive.Tail(2, 2);

        ArchiveException refused = await Sample.FailAsync(ArchiveError.WrongKey, () =>
            _archive.RestoreAsync(RestorePoint.Newest, allowsOlder: true)
        );
        _archive.Keys = _archive.Keys.AcceptingPlain();

        Assert.Equal(KeyMismatch.Unencrypted, refused.Mismatch);
        Assert.Equal([1, 2], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tails_from_before_a_key_change_are_not_needed(bool hadKey)
    {
        _archive.Insert(1, 2);
        _archive.Keys = hadKey ? new(Sample.Key(1)) : ArchiveKeys.None;
        _archive.Tail(1, 1);
        _archive.Keys = new(Sample.Key(2));
        _archive.Tail(1, 2);

        Assert.Equal([1, 2], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task After_random_damage_a_restore_fails_or_matches_the_ledger()
    {
        const int Entries = 12;
        int restored = 0;
        int seeds = TestTier.Size(quick: 16, all: 64, soak: 600);
        for (int seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            using var archive = new LedgerArchive { Keys = seed % 2 == 0 ? ArchiveKeys.None : new(Sample.Key(1)) };
            archive.Insert(Enumerable.Range(1, Entries).Select(static entry => entry * 2));
            List<(string Name, bool IsNewest)> objects = [];
            for (int first = 1, last; first <= Entries; first = last + 1)
            {
                last = Math.Min(Entries, first + random.Next(4));
                int kinds = random.Next(3);
                objects.AddRange(kinds == 0 ? [] : [(archive.Seal(first, last), last == Entries)]);
                objects.AddRange(kinds == 1 ? [] : [(archive.Tail(first, last), last == Entries)]);
            }

            foreach ((string name, bool isNewest) in objects.Where(_ => random.Next(5) == 0))
            {
                Damage(archive.Store.Objects, name, isNewest, random);
            }

            int wanted = random.Next(1, Entries + 1);
            (RestorePoint point, int count) = random.Next(4) switch
            {
                0 => (RestorePoint.After(new((ulong)wanted)), wanted),
                1 => (At((wanted * 2) + 1), wanted),
                2 => (At(100), Entries),
                _ => (RestorePoint.Newest, Entries),
            };
            try
            {
                List<int> numbers = await archive.RestoreAsync(point);
                Assert.True(numbers.SequenceEqual(Enumerable.Range(1, count)), $"seed {seed}: {numbers.Count} rows");
                restored++;
            }
            catch (RestorePointUnavailableException)
            {
                // Failing is allowed.
            }
        }

        Assert.InRange(restored, seeds / 5, seeds - 1);
    }

    private static RestorePoint At(int minute) => RestorePoint.At(Sample.Noon.AddMinutes(minute));

    // Deleting the newest object leaves a valid older archive, which no reader can detect.
    private static void Damage(IDictionary<string, byte[]> objects, string name, bool isNewest, Random random)
    {
        byte[] bytes = objects[name];
        switch (random.Next(isNewest ? 3 : 4))
        {
            case 0:
                bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
                break;
            case 1:
                objects[name] = bytes[..random.Next(bytes.Length)];
                break;
            case 2:
                objects[name] = [.. objects.Values.ElementAt(random.Next(objects.Count))];
                break;
            default:
                objects.Remove(name);
                break;
        }
    }
}
