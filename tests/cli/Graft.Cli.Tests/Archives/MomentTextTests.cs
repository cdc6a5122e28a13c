namespace Graft.Cli.Tests;

public sealed class MomentTextTests
{
    private static readonly DateTimeOffset Now = new(2026, 5, 4, 0, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("2026-05-03 14:02", "2026-05-03 14:02:00Z")]
    [InlineData("2026-05-03T14:02:11Z", "2026-05-03 14:02:11Z")]
    [InlineData("2026-05-03T14:02+02:00", "2026-05-03 12:02:00Z")]
    [InlineData("yesterday 14:02", "2026-05-03 14:02:00Z")]
    [InlineData("today 0:10", "2026-05-04 00:10:00Z")]
    [InlineData("0:10", "2026-05-04 00:10:00Z")]
    [InlineData("14:02", "2026-05-03 14:02:00Z")]
    [InlineData("14:02:11", "2026-05-03 14:02:11Z")]
    [InlineData("2026-05-03 24:00", "2026-05-04 00:00:00Z")]
    [InlineData("yesterday 24:00", "2026-05-04 00:00:00Z")]
    [InlineData("today 24:00:00", "2026-05-05 00:00:00Z")]
    [InlineData("24:00", "2026-05-04 00:00:00Z")]
    [InlineData("2h", "2026-05-03 22:30:00Z")]
    [InlineData("2h ago", "2026-05-03 22:30:00Z")]
    public void Common_time_formats_are_parsed(string typed, string expected)
    {
        DateTimeOffset? time = RestorePointText.Parse(typed, Now);

        Assert.Equal(expected, time is { } read ? RestorePointText.Of(read) : null);
    }

    [Theory]
    [InlineData("")]
    [InlineData("yesterday")]
    [InlineData("tomorrow 14:02")]
    [InlineData("14")]
    [InlineData("03.05.2026 14:02")]
    [InlineData("2026-13-03")]
    public void Ambiguous_or_invalid_times_are_rejected(string typed) =>
        Assert.Null(RestorePointText.Parse(typed, Now));
}
