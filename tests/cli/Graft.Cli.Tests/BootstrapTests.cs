using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests what <c>graft bootstrap</c> reports while it waits.</summary>
public sealed class BootstrapTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(5, true)]
    public void A_connection_failure_is_reported_only_if_it_lasts(int seconds, bool isReported) =>
        MemoryCluster.Play(async world =>
        {
            Task<TestTerminal> bootstrap = world.NewTerminal().ExpectAsync(0, "bootstrap", "-c", "a:4001");

            await world.World.DelayAsync(TimeSpan.FromSeconds(seconds));
            await world.StartAsync("a");

            Assert.Equal(
                isReported,
                (await bootstrap).Talk.Contains("waiting: Can't connect", StringComparison.Ordinal)
            );
        });
}
