using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

public sealed class RecentResultCacheTests
{
    [Fact]
    public void Large_failures_are_kept_within_a_budget()
    {
        string message = new('x', 100_000);
        using var writer = new SqlAnswerWriter();
        writer.Begin(1 << 20);
        writer.WriteFailure(0, 1, Encoding.UTF8.GetBytes(message));
        byte[] result = writer.End(steps: 0);
        var cache = new RecentResultCache();

        for (ulong index = 1; index <= 50; index++)
        {
            cache.Record(new LogIndex(index), result);
        }

        Assert.Null(cache.FindFailure(new LogIndex(1)));
        Assert.Equal(message, cache.FindFailure(new LogIndex(20))?.Message);
    }
}
