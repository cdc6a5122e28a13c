using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive.Tests;

/// <summary>Tests which epoch a restore uses after recoveries from quorum loss. Times are seconds after noon.</summary>
public sealed class EpochRestoreTests : IDisposable
{
    private static readonly Epoch Second = Epoch.First.Next(5);
    private static readonly Epoch Third = Second.Next(1);
    private static readonly DateTimeOffset Now = Sample.Noon.AddDays(1);

    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData(false, "1 1 1 - - - 2 2 - - - 3 3")]
    [InlineData(true, "1 1 1 1 - 2 2 2 - - 3 3 3")]
    public async Task A_time_belongs_to_the_epoch_that_was_in_use_or_is_refused(bool hasHeartbeats, string expected)
    {
        Write(Epoch.First, 1, 10, 20, 30);
        Recover(Second, 1000, lastWrite: 10);
        Write(Second, 1001, 70, 80);
        Recover(Third, 2000, lastWrite: 10);
        Write(Third, 2001, 120, 125);
        if (hasHeartbeats)
        {
            AddHeartbeat(Epoch.First, 3, 45);
            AddHeartbeat(Second, 1000, 55);
            AddHeartbeat(Third, 2000, 105);
        }

        Assert.Equal(expected, await EpochsUntilAsync(130));
    }

    [Fact]
    public async Task The_survivors_state_does_not_stand_for_an_epoch_that_is_not_archived()
    {
        Recover(Second, 1000, lastWrite: 10);
        Write(Second, 1001, 40, 50);

        Assert.Equal("- - - 2 2 2", await EpochsUntilAsync(60));
    }

    [Fact]
    public async Task The_times_of_a_split_brain_are_refused()
    {
        Write(Epoch.First, 1, 10, 20, 40);
        Recover(Second, 1000, lastWrite: 10);
        Write(Second, 1001, 30, 50);

        Assert.Equal("1 1 - - 2 2", await EpochsUntilAsync(60));
    }

    [Fact]
    public async Task A_recovery_is_not_the_latest_state_if_the_original_cluster_was_used_after_it()
    {
        Write(Epoch.First, 1, 10, 20, 50);
        Recover(Second, 1000, lastWrite: 10);

        AddHeartbeat(Second, 1000, 30);

        Assert.Equal("1 1 - - - -", await EpochsUntilAsync(60));
        Assert.Equal(2, (await RefuseAsync(RestorePoint.Newest)).Epochs.Count);
    }

    [Fact]
    public async Task An_undated_recovery_is_the_latest_state_only_if_it_lacks_no_writes()
    {
        Write(Epoch.First, 1, 10);
        AddHeartbeat(Epoch.First, 1, 15);
        Recover(Second, 1000, lastWrite: 10);
        Assert.Equal(Second, await PlanAsync(RestorePoint.Newest));

        Write(Epoch.First, 2, 20);
        await RefuseAsync(RestorePoint.Newest);

        AddHeartbeat(Second, 1000, 30);
        Assert.Equal(Second, await PlanAsync(RestorePoint.Newest));
    }

    [Fact]
    public async Task Entries_that_a_recovery_without_a_gap_archived_again_do_not_date_its_epoch()
    {
        Write(Epoch.First, 1, 10, 20, 30);
        Write(Second, 1, 10, 50, 50, 50, 60);

        Assert.Equal("1 1 1 - 2 2", await EpochsUntilAsync(60));
    }

    [Fact]
    public async Task An_abandoned_recovery_is_not_mistaken_for_the_repeated_one()
    {
        Epoch repeated = Epoch.First.Next(2);
        Recover(Second, 1000, lastWrite: 10);
        Write(Second, 1001, 30);
        Recover(repeated, 1000, lastWrite: 20);
        Write(repeated, 1001, 50);
        RestorePoint entry = RestorePoint.After(new(1001));

        Assert.Equal(repeated, await PlanAsync(At(60)));
        Assert.Equal(repeated, await PlanAsync(entry with { Epoch = repeated }));
        await RefuseAsync(entry);
        await RefuseAsync(RestorePoint.Newest);
    }

    [Fact]
    public async Task The_nearest_earlier_point_of_an_outage_is_the_end_of_the_lost_epoch()
    {
        Write(Epoch.First, 1, 10, 20, 30);
        Recover(Second, 1000, lastWrite: 10);
        Write(Second, 1001, 70);

        Assert.Equal(new LogIndex(3), (await RefuseAsync(At(50))).Earlier);
        Assert.Equal(new LogIndex(3), (await RefuseAsync(RestorePoint.After(new(500)))).Earlier);
    }

    [Fact]
    public async Task A_heartbeat_does_not_vouch_for_an_epoch_whose_last_entries_are_missing()
    {
        Write(Epoch.First, 1, 10, 20);
        AddHeartbeat(Epoch.First, 3, 45);
        Recover(Second, 1000, lastWrite: 10);

        Assert.Equal(RestoreObstacle.Missing, (await RefuseAsync(At(40))).Answer.Obstacle);
    }

    private static RestorePoint At(int seconds) => RestorePoint.At(Sample.Noon.AddSeconds(seconds));

    private void Write(Epoch epoch, ulong first, params int[] times)
    {
        StoredEntry[] entries = [.. times.Select((time, i) => Sample.Command(first + (ulong)i, time))];
        LogPart part = new(Sample.Group, epoch, default, entries);
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(Sample.Cluster, ArchiveKeys.None, part);
        _store.Objects[$"{name}"] = content.ToArray();
    }

    private void Recover(Epoch epoch, ulong index, int lastWrite)
    {
        DateTimeOffset time = Sample.Noon.AddSeconds(lastWrite);
        var name = new BaseName(Sample.Cluster, Sample.Group, epoch, EntryId.Of(1, index), time, 1);
        _store.Objects[$"{new BasePartName(name, 0, 1)}"] = [0];
    }

    private void AddHeartbeat(Epoch epoch, ulong index, int time)
    {
        var name = new HeartbeatName(Sample.Cluster, Sample.Group, epoch, Sample.Noon.AddSeconds(time), new(index));
        _store.Objects[$"{name}"] = [0];
    }

    // Returns the epoch's number for every tenth second, or a dash for a refusal.
    private async Task<string> EpochsUntilAsync(int last)
    {
        var epochs = new List<string>();
        for (int time = 10; time <= last; time += 10)
        {
            try
            {
                epochs.Add($"{(await PlanAsync(At(time))).Number}");
            }
            catch (RestorePointUnavailableException)
            {
                epochs.Add("-");
            }
        }

        return string.Join(' ', epochs);
    }

    private Task<RestorePointUnavailableException> RefuseAsync(RestorePoint point) =>
        Assert.ThrowsAsync<RestorePointUnavailableException>(() => PlanAsync(point));

    private async Task<Epoch> PlanAsync(RestorePoint point)
    {
        var source = new GroupSource(_store, ArchiveKeys.None, Sample.Cluster, Sample.Group);
        GroupListing listing = await source.ReadAsync(Sample.Token);
        EpochTimeline timeline = await EpochTimeline.ReadAsync(source, listing, Now, Sample.Token);
        return new RestorePlanner(point, listing, Now, timeline).Plan([.. listing.Histories], null, null).History.Epoch;
    }
}
