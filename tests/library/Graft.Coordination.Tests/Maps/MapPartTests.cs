using System.Text;

namespace Graft.Coordination.Tests;

/// <summary>Applies log entries to the map state of two replicas, which must always agree.</summary>
public sealed class MapPartTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly MapBed _bed = new();

    [Fact]
    public void Only_a_write_that_sets_no_key_counts_as_a_deletion_on_a_full_disk()
    {
        var write = new MapWrite();
        write.Remove(new string('k', 500), version: null);
        write.Check("a", 1);

        ReadOnlyMemory<byte> removal = write.Encode("map", default);
        write.Set("a", [], default, version: null);

        Assert.True(new MapPart().IsDeletion(removal.Span[1..]));
        Assert.False(new MapPart().IsDeletion(write.Encode("map", default).Span[1..]));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_map_matches_a_plain_dictionary_model(int seed)
    {
        var random = new Random(seed);
        SortedDictionary<string, Row> model = new(StringComparer.Ordinal);
        for (int i = 0; i < 4000; i++)
        {
            string key = $"{(char)('a' + random.Next(4))}{random.Next(40)}";
            long version = model.GetValueOrDefault(key).Version;
            long? expected = random.Next(3) switch
            {
                0 => null,
                1 => version,
                _ => random.Next(3) == 0 ? 1 : version,
            };
            TimeSpan? after = random.Next(4) == 0 ? random.Next(1, 50) * Second : null;
            bool isRemoval = random.Next(4) == 0;

            MapOutcome outcome = _bed.Write(write =>
            {
                if (isRemoval)
                {
                    write.Remove(key, expected);
                }
                else
                {
                    write.Set(key, Encoding.UTF8.GetBytes($"{i}"), new EntryTtl(after?.Ticks ?? 0, 0, 0), expected);
                }
            });

            Assert.Equal(expected is null || expected == version, outcome.IsDone);
            if (outcome.IsDone && isRemoval)
            {
                Assert.Equal(model.Remove(key) ? 1 : 0, outcome.Found);
            }
            else if (outcome.IsDone)
            {
                model[key] = new Row($"{i}", outcome.Version, _bed.Now + after);
            }

            if (random.Next(10) == 0)
            {
                _bed.Wait(random.Next(1, 20) * Second);
                _bed.Tick();
                foreach ((string gone, _) in model.Where(row => row.Value.Until <= _bed.Now).ToList())
                {
                    model.Remove(gone);
                }
            }

            if (i % 200 == 0)
            {
                _bed.RestartOther();
                Assert.Equal(model.Keys, _bed.List());
                Assert.Equal(model.Keys.Where(static name => name.StartsWith('b')), _bed.List("b"));
                Assert.Equal(model.Count, _bed.Count());
                Assert.Equal(model.Keys.Count(static name => name is ['c', '1', ..]), _bed.Count("c1"));
                Assert.All(model, row => Assert.Equal(row.Value.Value, _bed.Get(row.Key)));
            }
        }
    }

    [Fact]
    public void A_batch_takes_effect_whole_or_not_at_all()
    {
        long version = _bed.Set("a", "1");

        MapOutcome refused = _bed.Write(write =>
        {
            write.Set("b", "2"u8, default, null);
            write.Check("a", version + 1);
        });
        MapOutcome done = _bed.Write(write =>
        {
            write.Set("b", "2"u8, default, 0);
            write.Remove("a", version);
        });

        Assert.Equal(new MapOutcome(false, version, 1), refused);
        Assert.True(done.IsDone);
        Assert.Equal(["b"], _bed.List());
    }

    [Fact]
    public void A_snapshot_contains_the_state_at_capture_even_if_written_later()
    {
        for (int i = 0; i < 5000; i++)
        {
            _bed.Set($"{i % 700}", $"{i}");
        }

        byte[] then = _bed.Snapshot();
        Action<BinaryWriter> captured = _bed.Capture();
        for (int i = 0; i < 5000; i++)
        {
            _bed.Set($"{i % 900}", "later");
        }

        Assert.Equal(then, MapBed.Write(captured));
    }

    [Fact]
    public void An_entry_expires_by_log_time()
    {
        _bed.Set("a", "1", new EntryTtl(10 * Second.Ticks, 0, 0));
        Assert.NotNull(_bed.NextDeadline);

        _bed.Wait(9 * Second);
        _bed.Tick();
        string? before = _bed.Get("a");
        _bed.Wait(2 * Second);
        string? unnoticed = _bed.Get("a");
        _bed.Tick();

        Assert.Equal("1", before);
        Assert.Equal("1", unnoticed);
        Assert.Null(_bed.Get("a"));
        Assert.Null(_bed.NextDeadline);
    }

    [Fact]
    public void A_refresh_extends_a_sliding_entry_up_to_its_absolute_expiration()
    {
        var life = new EntryTtl(25 * Second.Ticks, 0, 10 * Second.Ticks);
        _bed.Set("a", "1", life);

        _bed.Wait(8 * Second);
        _bed.Apply(MapRefresh.Encode("m", [("a", 2 * Second), ("unknown", default)]));
        DateTimeOffset? afterUse = _bed.Read("a")?.Expires;
        _bed.Wait(7 * Second);
        _bed.Apply(MapRefresh.Encode("m", [("a", default)]));
        _bed.Wait(9 * Second);
        _bed.Apply(MapRefresh.Encode("m", [("a", default)]));
        DateTimeOffset? atLast = _bed.Read("a")?.Expires;
        _bed.Wait(2 * Second);
        _bed.Tick();

        Assert.Equal(16, (afterUse - Start)?.TotalSeconds);
        Assert.Equal(25, (atLast - Start)?.TotalSeconds);
        Assert.Null(_bed.Get("a"));
    }

    [Fact]
    public void A_full_map_rejects_writes_that_grow_it_and_accepts_those_that_shrink_it()
    {
        var limits = new MapLimits(2, 1000, Evicts: false);
        _bed.Set("a", "1", limits: limits);
        _bed.Set("b", new string('x', 500), limits: limits);

        Assert.Equal((MapResponse.Full, MapLimit.Entries, 2), Refusal("c", "", limits));
        Assert.Equal((MapResponse.Full, MapLimit.Bytes, 1000), Refusal("a", new string('x', 500), limits));
        _bed.Set("b", "2", limits: limits);
        _bed.Set("a", new string('x', 500), limits: limits);
        Assert.Equal(["a", "b"], _bed.List());
    }

    [Fact]
    public void A_full_cache_evicts_the_least_recently_used_entries_on_every_node()
    {
        var limits = new MapLimits(long.MaxValue, 10 * (MapEntry.Overhead + 2), Evicts: true);
        for (int i = 0; i < 10; i++)
        {
            _bed.Set($"{i}", "v", new EntryTtl(0, 0, 100 * Second.Ticks), limits);
        }

        _bed.Wait(Second);
        _bed.Apply(MapRefresh.Encode("m", [("0", default), ("2", default)]));
        _bed.RestartOther();
        _bed.Set("x", "v", limits: limits);
        _bed.Set("y", "v", limits: limits);
        _bed.RestartOther();
        _bed.Set("z", "v", limits: limits);

        Assert.Equal(["0", "2", "5", "6", "7", "8", "9", "x", "y", "z"], _bed.List());
    }

    [Fact]
    public void All_nodes_remove_the_same_entries_first_when_thousands_expire_at_once()
    {
        for (int i = 0; i < 2500; i++)
        {
            _bed.Set($"{i * 7919 % 2500}", "v", new EntryTtl(0, _bed.Now.UtcTicks + Second.Ticks, 0));
            if (i == 1300)
            {
                _bed.RestartOther();
            }
        }

        _bed.Wait(Second);
        _bed.Tick();
        _bed.RestartOther();
        Assert.Empty(_bed.List());
        _bed.Tick();
        _bed.Tick();
        _bed.RestartOther();

        Assert.Equal(0, _bed.Count());
        Assert.Null(_bed.NextDeadline);
    }

    [Fact]
    public void Changes_since_a_version_are_returned_in_order_until_the_history_overflows()
    {
        long first = _bed.Set("a", "1");
        long second = _bed.Set("a", "2");
        _bed.Write(static write => write.Remove("a", null));

        MapChanges changes = _bed.Changes(first);
        for (int i = 0; i < MapHistory.CountMax; i++)
        {
            _bed.Set("b", "3");
        }

        Assert.Equal(
            [(MapChangeKind.Set, second), (MapChangeKind.Removed, second + 2)],
            changes.News.Select(static news => (news.Kind, news.Version))
        );
        Assert.False(_bed.Changes(first).IsWhole);
        Assert.Equal(MapHistory.CountMax, _bed.Changes(second + 2).News.Count);
        _bed.RestartOther();
        Assert.False(_bed.Changes(second + 2).IsWhole);
    }

    [Fact]
    public void An_empty_map_is_evicted_when_the_map_limit_is_reached()
    {
        for (int i = 0; i < MapPart.MapsMax; i++)
        {
            Assert.Equal(MapResponse.Done, Begin($"{i}", isEmpty: i == 7));
        }

        MapResponse first = Begin("one more", isEmpty: false);
        MapResponse second = Begin("two more", isEmpty: false);
        _bed.RestartOther();

        Assert.Equal((MapResponse.Done, MapResponse.Full), (first, second));

        MapResponse Begin(string map, bool isEmpty)
        {
            var write = new MapWrite();
            if (isEmpty)
            {
                write.Remove("a", null);
            }
            else
            {
                write.Set("a", "1"u8, default, null);
            }

            return (MapResponse)_bed.Apply(write.Encode(map, MapBed.Roomy)).Span[0];
        }
    }

    [Fact]
    public void A_malformed_command_changes_nothing()
    {
        _bed.Set("a", "1");
        byte[] before = _bed.Snapshot()[17..];
        var write = new MapWrite();
        write.Set("a", "2"u8, default, null);
        byte[] command = write.Encode("m", MapBed.Roomy).ToArray();
        for (int length = 2; length < command.Length; length++)
        {
            Assert.Equal((byte)MapResponse.Malformed, _bed.Apply(command.AsMemory(0, length)).Span[0]);
        }

        Assert.Equal(before, _bed.Snapshot()[17..]);
    }

    private static DateTimeOffset Start => new MapBed().Now;

    private (MapResponse Answer, MapLimit What, long Limit) Refusal(string key, string value, MapLimits limits)
    {
        var write = new MapWrite();
        write.Set(key, Encoding.UTF8.GetBytes(value), default, null);
        var reader = new FieldReader(_bed.Apply(write.Encode("m", limits)).Span);
        return ((MapResponse)reader.Byte(), (MapLimit)reader.Byte(), reader.Number());
    }

    private readonly record struct Row(string Value, long Version, DateTimeOffset? Until);
}
