using Graft.Consensus;

namespace Graft.Tests;

public sealed class DiskUsageTests
{
    private const ulong Shop = (1UL << 52) + 1;
    private const ulong Blog = Shop + 1;

    [Theory]
    [InlineData(Shop, ". Remove the webhook of shop.")]
    [InlineData(1, ". Remove the webhook of shop.")]
    [InlineData(Blog, ".")]
    public void Advice_about_a_database_is_hidden_from_other_named_databases(ulong group, string end)
    {
        var usage = new DiskUsage(FreeBytes: 5, GrowthBytes: 0, [("data", 90)])
        {
            HistoryAdvice = "Remove the webhook of shop",
            LargestGroup = new GroupId(Shop),
        };

        Assert.Equal($" Disk usage: data 90 bytes; 5 bytes free{end}", usage.Explain(new GroupId(group)));
    }
}
