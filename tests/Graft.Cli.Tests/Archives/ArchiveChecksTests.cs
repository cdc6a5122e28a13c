using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class ArchiveChecksTests
{
    [Theory]
    [InlineData(2, "all writes are archived in /backups")]
    [InlineData(53, "writes are archived in /backups, with a lag of 53 s")]
    public void Doctor_reports_the_archive_lag(int behind, string expected)
    {
        var vitals = new NodeVitals { Archive = "/backups", ArchiveBehind = TimeSpan.FromSeconds(behind) };
        var checks = new Checks();

        ArchiveChecks.Add(checks, [("ann", new NodeReport(vitals, TimeSpan.Zero, TimeSpan.Zero))]);

        Assert.Equal($"  ok    {expected}\n", checks.ToString());
    }
}
