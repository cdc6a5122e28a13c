namespace Graft.Run.Supervisor.Tests;

public sealed class WalChurnTests
{
    [Theory]
    [InlineData(50, 1)]
    [InlineData(70, 0)]
    public void Only_frequent_deletions_are_reported_and_only_once(int intervalMilliseconds, int expected)
    {
        var churn = new WalChurn();
        int reports = 0;

        for (long now = 0; now < 600_000; now += intervalMilliseconds)
        {
            churn.Poll(now);
            reports += churn.RecordDeletion() ? 1 : 0;
        }

        Assert.Equal(expected, reports);
    }
}
