using Graft.Consensus;

namespace Graft.Archive.Tests;

public sealed class RetentionTests
{
    // A weekly base backup, with one log segment between consecutive bases.
    private static readonly ArchivedBase[] Bases = [BaseAt(100, day: 1), BaseAt(200, day: 8), BaseAt(300, day: 15)];
    private static readonly ArchivedSegment[] Pieces =
    [
        PieceTo(100, day: 1),
        PieceTo(200, day: 8),
        PieceTo(300, day: 15),
    ];

    [Fact]
    public void The_last_base_before_the_cutoff_and_all_later_objects_are_kept()
    {
        IReadOnlyList<string> old = Retention.FindOld([History([])], Sample.Epoch, Sample.Noon.AddDays(10));

        Assert.Equal(
            [
                new BasePartName(Bases[0].Name, 1, BytesOfAll: 10).ToString(),
                new BasePartName(Bases[0].Name, 0, BytesOfAll: null).ToString(),
                Pieces[0].Object.ToString(),
                Pieces[1].Object.ToString(),
            ],
            old
        );
    }

    [Fact]
    public void The_only_base_that_a_kept_moment_needs_stays_however_old_it_is()
    {
        Assert.Empty(Retention.FindOld([History([])], Sample.Epoch, Sample.Noon));
        Assert.DoesNotContain(Retention.FindOld([History([])], Sample.Epoch, Sample.Noon.AddDays(1000)), static name =>
            name.StartsWith(Bases[2].Name.ToString(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void A_base_that_may_include_a_skipped_entry_is_not_relied_on()
    {
        var skip = new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new LogIndex(150));

        IReadOnlyList<string> old = Retention.FindOld([History([skip])], Sample.Epoch, Sample.Noon.AddDays(10));

        Assert.Equal([Pieces[0].Object.ToString()], old);
    }

    [Theory]
    [InlineData(150, 200, 200)]
    [InlineData(200, 201, 100)]
    [InlineData(201, 202, 200)]
    [InlineData(50, 250, 0)]
    public void Retention_and_restores_avoid_the_bases_between_a_skipped_entry_and_its_command(
        ulong entry,
        ulong command,
        ulong usable
    )
    {
        var skip = new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new LogIndex(entry));
        GroupHistory history = History([skip, skip with { Command = new LogIndex(command) }]);

        IReadOnlyList<string> old = Retention.FindOld([history], Sample.Epoch, Sample.Noon.AddDays(10));

        GroupHistory kept = old.Aggregate(history, static (rest, name) => rest.Without(name));
        Assert.Equal(usable, history.PlanTo(new LogIndex(299)).Plan!.Base?.Last.Value ?? 0);
        Assert.Equal(new IndexRange(new(Math.Max(1, usable)), new(300)), Assert.Single(kept.Restorable));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(365, 0)]
    [InlineData(365, 365)]
    [InlineData(20, 20)]
    [InlineData(-365, -365)]
    [InlineData(0, -365)]
    [InlineData(0, 365)]
    public void A_wrong_clock_expires_nothing_within_the_retention_period(int clockError, int lastDayError)
    {
        // Sixty days of writes with a daily base snapshot. The last day's objects carry the error.
        int[] days = [.. Enumerable.Range(1, 60)];
        ArchivedSegment[] pieces = [.. days.Select(day => PieceTo((ulong)day * 100, Stamp(day)))];
        ArchivedBase[] bases = [.. days.Select(day => BaseAt((ulong)day * 100, Stamp(day)))];
        var history = new GroupHistory(Sample.Group, Sample.Epoch, pieces, bases, []);

        (DateTimeOffset since, LogIndex through) = Retention.FindCutoff(
            history,
            Sample.Noon.AddDays(60 + clockError),
            TimeSpan.FromDays(30)
        );
        IReadOnlyList<string> old = Retention.FindOld([history], Sample.Epoch, since, through);

        GroupHistory kept = old.Aggregate(history, static (rest, name) => rest.Without(name));
        IndexRange range = Assert.Single(kept.Restorable);
        Assert.InRange(range.First.Value, Math.Min(clockError, lastDayError) < 0 ? 1UL : 2800, 3000UL);

        int Stamp(int day) => day == 60 ? day + lastDayError : day;
    }

    private static GroupHistory History(SkipName[] skips) => new(Sample.Group, Sample.Epoch, Pieces, Bases, skips);

    private static ArchivedBase BaseAt(ulong last, int day) =>
        new(
            new(
                Sample.Cluster,
                Sample.Group,
                Sample.Epoch,
                EntryId.Of(1, last),
                Sample.Noon.AddDays(day),
                Upload: last
            ),
            Parts: 2,
            FileBytes: 10,
            Bytes: 10
        );

    private static ArchivedSegment PieceTo(ulong last, int day)
    {
        DateTimeOffset time = Sample.Noon.AddDays(day);
        var name = new LogName(Sample.Cluster, Sample.Group, Sample.Epoch, new(last - 99), new(last), time);
        return new(name, name.First, name.Last, time, Bytes: 10);
    }
}
