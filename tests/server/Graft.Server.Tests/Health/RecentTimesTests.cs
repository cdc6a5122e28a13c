namespace Graft.Server.Tests;

public sealed class RecentTimesTests
{
    private static readonly double[] Bounds = [0.001, 0.002, 0.004];

    private readonly StillClock _clock = new();
    private long[] _counts = [0, 0, 0, 0];

    [Fact]
    public void Only_samples_from_the_last_minute_count()
    {
        var times = new RecentTimes(() => (Bounds, _counts), _clock);
        _counts = [1000, 0, 0, 0];
        Pass(times, looks: 8);
        _counts = [1000, 0, 200, 0];

        (TimeSpan window, long count, TimeSpan? median, TimeSpan? slow) = times.Sum();

        Assert.Equal((TimeSpan.FromSeconds(60), 200), (window, count));
        Assert.Equal((TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(3.98)), (median, slow));
        Pass(times, looks: 8);
        Assert.Equal((0, null), (times.Sum().Count, times.Sum().Median));
    }

    [Fact]
    public void The_99th_percentile_requires_a_hundred_samples()
    {
        _counts = [0, 99, 0, 0];
        var times = new RecentTimes(() => (Bounds, _counts), _clock);

        Assert.NotNull(times.Sum().Median);
        Assert.Null(times.Sum().Slow);
    }

    [Theory]
    [InlineData(0, 4, null)]
    [InlineData(0, 5, 1500.0)]
    [InlineData(50, 5, null)]
    [InlineData(0, 200, 1990.0)]
    public void With_few_samples_a_slow_median_stands_in_for_the_percentile(long fast, long slow, double? milliseconds)
    {
        var times = new RecentTimes(() => ([0.001, 1, 2], [fast, 0, slow, 0]), _clock);

        Assert.Equal(milliseconds, times.SlowOrMedian()?.TotalMilliseconds);
    }

    [Fact]
    public void Before_the_first_measurement_there_is_nothing()
    {
        var times = new RecentTimes(static () => null, _clock);
        times.Sample();

        Assert.Equal((TimeSpan.Zero, 0, null, null), times.Sum());
    }

    [Fact]
    public void A_quantile_in_the_overflow_bucket_is_the_last_bound()
    {
        Assert.Equal(TimeSpan.FromMilliseconds(4), RecentTimes.Quantile(Bounds, [0, 0, 0, 5], 0.5));
    }

    private void Pass(RecentTimes times, int looks)
    {
        for (int i = 0; i < looks; i++)
        {
            _clock.Advance(RecentTimes.Interval);
            times.Sample();
        }
    }
}
