namespace Graft.Tests;

public sealed class RowContentionTests
{
    private readonly RowContention _contention = new();

    [Fact]
    public void Most_commits_are_sent_at_once_while_each_delayed_commit_makes_the_next_holder_wait()
    {
        Assert.InRange(CountUndelayed(_ => !_contention.IsHigh), 900, 999);

        Assert.InRange(CountUndelayed(static _ => false), 0, 16);
    }

    [Fact]
    public void Occasional_waits_leave_batching_on() => Assert.Equal(0, CountUndelayed(static each => each % 4 < 2));

    private int CountUndelayed(Func<int, bool> waits)
    {
        int count = 0;
        for (int holder = 0; holder < 1000; holder++)
        {
            _contention.Record(waits(holder));
            count += _contention.IsHigh ? 1 : 0;
        }

        return count;
    }
}
