namespace Graft.Cli.Tests;

public sealed class ProcessMemoryTests
{
    [Theory]
    [InlineData(256, 512)]
    [InlineData(1024, 1024)]
    [InlineData(65_536, 65_536)]
    public void The_default_budget_is_the_containers_limit_but_at_least_the_minimum(long limit, long mebibytes) =>
        Assert.Equal(mebibytes << 20, ProcessMemory.DefaultFor((limit << 20) * 9 / 10));

    [Fact]
    public void A_configured_load_threshold_does_not_change_the_limit() =>
        Assert.Equal(4L << 30, ProcessMemory.DefaultFor(2L << 30, percent: 50));
}
