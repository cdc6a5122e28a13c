using Graft.Consensus;
using Graft.Simulation.Core;

namespace Graft.Simulation.Tests;

public sealed class MajorityTimesTests
{
    private const long Now = 1000;
    private const long PauseMax = 50;

    private readonly MajorityTimes _times = new();

    [Fact]
    public void Pauses_between_the_advances_of_one_leader_are_catch_up()
    {
        Record(static time => (1, (ulong)time / 50));

        Assert.Equal(Now, ExcludedFrom(since: 0));
    }

    [Fact]
    public void Only_a_part_of_a_long_pause_is_catch_up()
    {
        Record(static time => (1, (ulong)time / 500));

        Assert.Equal(2 * PauseMax, ExcludedFrom(since: 0));
    }

    [Fact]
    public void A_pause_that_has_not_ended_is_not_catch_up()
    {
        Record(static time => (1, (ulong)Math.Min(time, 100)));

        Assert.Equal(0, ExcludedFrom(since: 100));
    }

    [Fact]
    public void An_advance_under_another_leader_is_not_catch_up()
    {
        Record(static time => ((ulong)time / 50, (ulong)time / 50));

        Assert.Equal(0, ExcludedFrom(since: 0));
    }

    private long ExcludedFrom(long since) => since - _times.ExcludeCatchUp(since);

    private void Record(Func<long, (ulong Term, ulong Stored)> backlogAt)
    {
        for (long time = 0; time <= Now; time += 10)
        {
            (ulong term, ulong stored) = backlogAt(time);
            _times.RecordBacklog((new Term(term), new LogIndex(stored)), time, PauseMax);
        }
    }
}
