namespace Graft.Sqlite.Tests;

/// <summary>Tests how a node recognizes a deferred transaction that keeps having conflicts.</summary>
public sealed class ConflictHistoryTests
{
    private const string First = "SELECT total FROM account";

    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(10, 0, true)]
    [InlineData(0, 10, false)]
    public void Only_a_pause_before_a_retry_ends_a_series_of_conflicts(int wait, int pause, bool isStarving)
    {
        var time = new SteppedTime();
        var history = new ConflictHistory(time);

        for (int attempt = 0; attempt < 5; attempt++)
        {
            time.Seconds += pause;
            long firstAt = time.GetTimestamp();
            time.Seconds += wait;
            history.RecordDeferred(user: null, First, firstAt);
        }

        Assert.Equal(isStarving, history.FindEarlyTime(user: null, First) is not null);
    }

    private sealed class SteppedTime : TimeProvider
    {
        public override long TimestampFrequency => 1;

        internal long Seconds { get; set; }

        public override long GetTimestamp() => Seconds;
    }
}
