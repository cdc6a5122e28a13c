using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Archive.Tests;

public sealed class MetadataSenderTests : IDisposable
{
    private readonly MemoryStore _store = new();
    private readonly Clock _clock = new();
    private ClusterMetadata _metadata = WithUser("ann");
    private ulong _index = 5;

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Each_change_is_uploaded_once_and_replaced_copies_expire()
    {
        MetadataSender sender = CreateSender(ArchiveKeys.None);
        await sender.PollAsync(Sample.Token);
        await CreateSender(ArchiveKeys.None).PollAsync(Sample.Token);
        (_metadata, _index, _clock.Now) = (WithUser("bob"), 6, Sample.Noon.AddSeconds(1));
        await sender.PollAsync(Sample.Token);

        Assert.Equal(2, _store.Objects.Count);
        Assert.Equal("ann", await ReadUserAsync(ArchiveKeys.None, Sample.Noon));

        _clock.Now += TimeSpan.FromDays(40);
        await sender.PollAsync(Sample.Token);

        Assert.Single(_store.Objects);
        Assert.Equal("bob", await ReadUserAsync(ArchiveKeys.None, _clock.Now));
    }

    [Fact]
    public async Task After_a_clock_jump_a_copy_is_kept_until_its_restore_points_expire()
    {
        var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 1), Sample.Noon, 1);
        string part = $"{new BasePartName(name, 0, 1)}";
        _store.Objects[part] = [0];
        MetadataSender sender = CreateSender(ArchiveKeys.None);
        await sender.PollAsync(Sample.Token);
        (_metadata, _index, _clock.Now) = (WithUser("bob"), 6, Sample.Noon.AddSeconds(1));
        await sender.PollAsync(Sample.Token);

        _clock.Now += TimeSpan.FromDays(400);
        await sender.PollAsync(Sample.Token);
        Assert.Equal("ann", await ReadUserAsync(ArchiveKeys.None, Sample.Noon));

        _store.Objects.Remove(part);
        _clock.Now += TimeSpan.FromHours(1);
        await sender.PollAsync(Sample.Token);
        Assert.Single(_store.Objects);
    }

    [Fact]
    public async Task A_corrupt_copy_fails_a_restore_until_it_is_replaced()
    {
        MetadataSender sender = CreateSender(ArchiveKeys.None);
        await sender.PollAsync(Sample.Token);
        _store.Objects.Values.Single()[^1] ^= 1;
        await Sample.FailAsync(ArchiveError.Damaged, () => ReadUserAsync(ArchiveKeys.None, _clock.Now));

        _clock.Now += TimeSpan.FromMinutes(1);
        await sender.PollAsync(Sample.Token);

        Assert.Equal("ann", await ReadUserAsync(ArchiveKeys.None, _clock.Now));
    }

    [Fact]
    public async Task After_a_rotation_the_new_key_is_enough()
    {
        await CreateSender(new(Sample.Key(1))).PollAsync(Sample.Token);
        _clock.Now -= TimeSpan.FromHours(1);
        await CreateSender(new(Sample.Key(2), Sample.Key(1))).PollAsync(Sample.Token);

        Assert.Equal("ann", await ReadUserAsync(new(Sample.Key(2)), DateTimeOffset.MaxValue));
    }

    [Fact]
    public async Task An_upload_that_a_restore_would_not_use_fails()
    {
        MetadataSender sender = CreateSender(ArchiveKeys.None);
        await sender.PollAsync(Sample.Token);

        (_metadata, _index) = (WithUser("bob"), 4);
        await Sample.FailAsync(ArchiveError.Failed, () => sender.PollAsync(Sample.Token));

        (_index, _store.Drops) = (6, static _ => true);
        await Sample.FailAsync(ArchiveError.NotFound, () => sender.PollAsync(Sample.Token));
    }

    private static ClusterMetadata WithUser(string name) =>
        new(
            AccountList.Empty with
            {
                Accounts = AccountList.Empty.Accounts.Add(name, new(name, AccountRights.None, null)),
            }
        );

    private MetadataSender CreateSender(ArchiveKeys keys) =>
        new(
            new(_store, Sample.Cluster, keys),
            new(() => _metadata, _ => Task.FromResult((Sample.Epoch, new LogIndex(_index)))),
            ArchiverOptions.RetentionDefault,
            _clock
        );

    private async Task<string> ReadUserAsync(ArchiveKeys keys, DateTimeOffset time)
    {
        ClusterMetadata? found = await new MetadataObjects(_store, Sample.Cluster, keys).FindAsync(time, Sample.Token);
        return found!.Accounts.Accounts.Keys.Single();
    }

    private sealed class Clock : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        internal DateTimeOffset Now { get; set; } = Sample.Noon;

        public override DateTimeOffset GetUtcNow() => Now;

        public override long GetTimestamp() => Now.UtcTicks;
    }
}
