using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class TokenUsageTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    [Theory]
    [InlineData(0, 100, true)]
    [InlineData(0, 200, false)]
    [InlineData(299.9, 300.1, false)]
    [InlineData(301, 301.5, true)]
    [InlineData(301, 303, false)]
    public void A_token_is_in_use_for_a_week_or_while_clients_send_it_after_its_expiry(
        double usedHour,
        double hour,
        bool isInUse
    )
    {
        var token = new AccountToken("a", "app", "", Start.AddHours(300), null);
        AccountList accounts = AccountList.Empty with { Tokens = AccountList.Empty.Tokens.Add(token.Id, token) };
        var usage = new TokenUsage();
        Assert.Null(usage.FindFirstToExpire(accounts, Start));

        usage.Record(token, Start.AddHours(usedHour));

        Assert.Equal(isInUse ? token : null, usage.FindFirstToExpire(accounts, Start.AddHours(hour)));
        Assert.Null(usage.FindFirstToExpire(AccountList.Empty, Start.AddHours(hour)));
    }
}
