using Graft.Archive;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server.Tests;

public sealed class ArchiveMeterTests
{
    [Fact]
    public void The_metrics_show_the_verified_range_and_omit_it_while_nothing_is_verified()
    {
        var node = new NodeId(0xa7c1);
        var health = new ArchiveHealth(TimeSpan.FromSeconds(2), null, "");
        RestorableState? point = new(
            new(7),
            DateTimeOffset.FromUnixTimeSeconds(100),
            DateTimeOffset.FromUnixTimeSeconds(200)
        )
        {
            Lag = TimeSpan.FromSeconds(5),
        };
        ArchiveReadBack readBack = ArchiveReadBack.Mixed;
        using var page = new MetricsPage(node);
        using var meter = new ArchiveMeter(node, () => health, () => point, () => readBack, static () => 3);

        Assert.Equal(
            [
                "delay_seconds 2",
                "failing 0",
                "repairs_total 3",
                "restorable_lag_seconds 5",
                "restorable_since_seconds 100",
                "restorable_until_seconds 200",
                "verified 1",
            ],
            Scrape(page)
        );

        (health, point, readBack) = (health with { Trouble = "lost" }, null, ArchiveReadBack.Own);
        Assert.Equal(["delay_seconds 2", "failing 1", "repairs_total 3", "verified 0"], Scrape(page));
    }

    private static string[] Scrape(MetricsPage page) =>
        [
            .. page.Render()
                .Split('\n')
                .Where(static line => line.StartsWith("graft_archive_", StringComparison.Ordinal))
                .Select(static line => line["graft_archive_".Length..].Split('{', ' '))
                .Select(static parts => $"{parts[0]} {parts[^1]}")
                .Order(StringComparer.Ordinal),
        ];
}
