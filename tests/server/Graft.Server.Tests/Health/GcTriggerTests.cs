namespace Graft.Server.Tests;

public sealed class GcTriggerTests
{
    private const long Mebi = 1 << 20;

    [Fact]
    public void Memory_of_large_responses_is_collected_and_released_when_idle()
    {
        var clock = new HandClock();
        List<bool> collected = [];
        using var spent = new GcTrigger(clock, collected.Add, static () => Mebi);

        spent.Record(10 * Mebi);
        Assert.Null(clock.Due);

        for (int i = 0; i < 10; i++)
        {
            spent.Record(50 * Mebi);
        }

        Assert.Equal([false], collected);
        Assert.Equal(TimeSpan.FromSeconds(2), clock.Due);
        clock.Ring!();
        Assert.Equal([false, true], collected);
    }

    [Fact]
    public void Only_the_first_quiet_interval_after_a_burst_is_reported()
    {
        var clock = new HandClock();
        long allocated = 0;
        List<long> reported = [];
        using var watch = new QuietWatch(clock, () => new(allocated * Mebi, 0, 0), () => reported.Add(allocated));
        int[] intervals = [100, 1, 200, 200, 1, .. Enumerable.Repeat(30, 20)];

        foreach (int mebibytes in intervals)
        {
            allocated += mebibytes;
            clock.Ring!();
        }

        Assert.Equal([502L], reported);
    }

    [Fact]
    public void A_process_that_is_starved_of_CPU_is_not_quiet()
    {
        var clock = new HandClock();
        (bool isStarved, int returns) = (true, 0);
        using var watch = new QuietWatch(clock, () => new(300 * Mebi, 0, 0, isStarved), () => returns++);

        clock.Ring!();
        clock.Ring!();
        int returnsWhileStarved = returns;
        isStarved = false;
        clock.Ring!();

        Assert.Equal((0, 1), (returnsWhileStarved, returns));
    }

    // With 1,000 databases, an idle node that is scraped allocates about 120 MiB in each interval.
    [Theory]
    [InlineData(300, 0)]
    [InlineData(120, 50)]
    public void A_node_with_many_databases_returns_memory_once_after_fast_or_slow_work(int work, int growth)
    {
        var clock = new HandClock();
        (long allocated, long resident, int returns) = (0, 300, 0);
        using var watch = new QuietWatch(clock, () => new(allocated * Mebi, resident * Mebi, 1000), () => returns++);

        for (int interval = 0; interval < 20; interval++)
        {
            allocated += interval < 3 ? work : 120;
            resident += interval < 3 ? growth : 0;
            clock.Ring!();
        }

        Assert.Equal(1, returns);
    }

    [Fact]
    public void Memory_is_released_once_a_large_heap_is_no_longer_in_use()
    {
        var clock = new HandClock();
        List<bool> collected = [];
        long used = 5000 * Mebi;
        using var spent = new GcTrigger(clock, collected.Add, () => used);
        spent.Record(50 * Mebi);

        clock.Ring!();
        Assert.Equal([false], collected);

        used = 100 * Mebi;
        clock.Ring!();
        Assert.Equal([false, true], collected);
    }

    // Records the timer's due time, and fires only when the test calls Ring.
    private sealed class HandClock : TimeProvider, ITimer
    {
        internal TimeSpan? Due { get; private set; }

        internal Action? Ring { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Ring = () => callback(state);
            return this;
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Due = dueTime;
            return true;
        }

        public void Dispose() { }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
