using Graft.Consensus;

namespace Graft.Archive.Tests;

/// <summary>Tests the markers and the expiry of named databases, in a cluster whose default database is idle.</summary>
public sealed class DatabaseMarkersTests : IDisposable
{
    private readonly MemoryStore _store = new();
    private readonly Clock _time = new();
    private readonly List<GroupId> _created = [];
    private readonly HashSet<GroupId> _deleted = [];
    private Epoch _epoch = Sample.Epoch;
    private ArchiveKeys _keys = ArchiveKeys.None;

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Each_creation_of_a_name_expires_by_its_own_drop()
    {
        for (int creation = 0; creation < 3; creation++)
        {
            _deleted.Add(await CreateAsync());
            await PassAsync(hours: 48);
        }

        GroupId live = await CreateAsync();

        await PassAsync(hours: 24);
        Assert.Equal(_created, await ListAsync());
        await PassAsync(hours: 48);
        Assert.Equal(_created[1..], await ListAsync());
        await PassAsync(hours: 5 * 24);
        Assert.Equal([live], await ListAsync());
        Assert.Equal(live, Assert.Single(_store.Objects.Keys.Select(ObjectName.Parse).OfType<LogName>()).Group);
    }

    [Fact]
    public async Task A_database_that_was_dropped_before_its_marker_was_written_expires_too()
    {
        GroupId live = await CreateAsync();
        _deleted.Add(Sample.NamedGroup(1));
        await CreateAsync();
        IEnumerable<GroupId> stored = _store
            .Objects.Keys.Select(ObjectName.Parse)
            .OfType<LogName>()
            .Select(static each => each.Group);

        await PassAsync(hours: 7 * 24);
        Assert.Equal(_created, stored);
        await PassAsync(hours: 3 * 24);

        Assert.Equal([live], stored);
        Assert.Single(await ArchivedDatabase.ListAsync(_store, Sample.Cluster, null, Sample.Token));
    }

    [Theory]
    [InlineData(0, 1000)]
    [InlineData(-1000, 1000)]
    public async Task A_wrong_clock_expires_nothing_early(int daysBeforeDrop, int daysAfterDrop)
    {
        GroupId dropped = await CreateAsync();

        _time.Now = _time.Now.AddDays(daysBeforeDrop);
        _deleted.Add(dropped);
        await PassAsync(hours: 3);
        _time.Now = _time.Now.AddDays(daysAfterDrop);
        await PassAsync(hours: 6 * 24);

        Assert.Equal([dropped], await ListAsync());
    }

    [Fact]
    public async Task A_drop_that_a_recovery_has_undone_does_not_count()
    {
        GroupId group = await CreateAsync();
        _deleted.Add(group);
        await PassAsync(hours: 6 * 24);

        _deleted.Clear();
        _epoch = new Epoch(2UL << 32);
        await PassAsync(hours: 4 * 24);
        _deleted.Add(group);
        await PassAsync(hours: 6 * 24);

        Assert.Equal([group], await ListAsync());
    }

    [Fact]
    public async Task After_a_key_change_the_new_key_alone_reveals_the_name()
    {
        _keys = new ArchiveKeys(Sample.Key(1));
        await CreateAsync();

        _keys = new ArchiveKeys(Sample.Key(2));
        await PassAsync(hours: 3);

        ArchivedDatabase found = Assert.Single(
            await ArchivedDatabase.ListAsync(_store, Sample.Cluster, null, Sample.Token)
        );
        Assert.Equal(2, found.Markers.Count);
        Assert.Equal("shop", await found.ReadNameAsync(_store, _keys, Sample.Token));
        Assert.Null(await found.ReadNameAsync(_store, ArchiveKeys.None, Sample.Token));
    }

    private async Task<GroupId> CreateAsync()
    {
        GroupId id = Sample.NamedGroup(_created.Count);
        _created.Add(id);
        _store.Objects[$"{new LogName(Sample.Cluster, id, _epoch, new(1), new(2), _time.Now)}"] = [];
        await PassAsync(hours: 1);
        return id;
    }

    // Each poll has a new leader, so every step must be resumable from the archive alone.
    private async Task PassAsync(int hours)
    {
        for (int hour = 0; hour < hours; hour++)
        {
            var source = new DatabaseSource(static _ => ("shop", null), _deleted.Contains);
            var markers = new DatabaseMarkers(new(_store, Sample.Cluster, _keys), source, TimeSpan.FromDays(7), _time);
            await markers.PollAsync(_created.Except(_deleted), _epoch, Sample.Token);
            _time.Now = _time.Now.AddHours(1);
        }
    }

    private async Task<IEnumerable<GroupId>> ListAsync() =>
        (await ArchivedDatabase.ListAsync(_store, Sample.Cluster, "shop", Sample.Token)).Select(static each =>
            each.Group
        );

    private sealed class Clock : TimeProvider
    {
        internal DateTimeOffset Now { get; set; } = Sample.Noon;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
