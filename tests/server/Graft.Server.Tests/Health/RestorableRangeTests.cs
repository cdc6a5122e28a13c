using Graft.Archive;

namespace Graft.Server.Tests;

/// <summary>Tests the period in which all databases can be restored. Times are in seconds, and now is 1,000.</summary>
public sealed class RestorableRangeTests
{
    [Theory]
    [InlineData(500, 501, 0, 100, 900)] // A young database lacks no history, and an idle one no write.
    [InlineData(100, 501, 0, 501, 900)] // The database has lost its oldest restore points.
    [InlineData(500, 501, 300, 100, 698)] // Some write has been unverified since 700.
    [InlineData(500, 501, 900, 100, 200)]
    public void The_range_covers_every_database(int created, int since, int lag, int first, int last)
    {
        var main = new RestorableState(new(8), At(100), At(200)) { Lag = TimeSpan.FromSeconds(lag) };

        Assert.Equal(
            (At(first), At(last)),
            ArchivedDatabases.FindRange(main, [(new(new(9), At(since), At(900)), At(created))], At(1000))
        );
    }

    [Theory]
    [InlineData(990, true)]
    [InlineData(500, false)]
    public void Only_a_new_database_may_be_unverified(int created, bool hasRange)
    {
        var main = new RestorableState(new(8), At(100), At(200));

        Assert.Equal(hasRange, ArchivedDatabases.FindRange(main, [(null, At(created))], At(1000)) is not null);
    }

    private static DateTimeOffset At(int seconds) => DateTimeOffset.FromUnixTimeSeconds(seconds);
}
