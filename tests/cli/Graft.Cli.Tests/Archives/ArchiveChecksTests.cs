using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class ArchiveChecksTests
{
    // Each word is a node, and the first is the leader.
    [Theory]
    [InlineData("sufficient", "ok    all writes are archived in /backups", "OK")]
    [InlineData("own sufficient", "ok    all writes are archived in /backups", "OK")]
    [InlineData("mixed mixed witness", "ok    all writes are archived in /backups", "OK")]
    [InlineData("own lagging", "ok    writes are archived in /backups, with a lag of 53 s", "OK")]
    [InlineData("none sufficient", "ok    writes are archived in /backups up to entry 7", "OK")]
    [InlineData("none", "FAIL  the archive in /backups is not verified yet", "WARNING archive-unverified")]
    [InlineData("own none none", "FAIL  the archive in /backups is not verified yet", "WARNING archive-unverified")]
    [InlineData("own own own", "FAIL  the archive in /backups is not verified yet", "WARNING archive-unverified")]
    [InlineData("mixed witness", "FAIL  the archive in /backups is not verified yet", "WARNING archive-unverified")]
    [InlineData(
        "own sufficient failing",
        "FAIL  n2 reports that the archive has been failing",
        "CRITICAL archive-failing"
    )]
    [InlineData("own sufficient without", "FAIL  n2 has no archive configured", "CRITICAL archive-failing")]
    public void Doctor_and_status_report_only_what_another_node_has_read_back(
        string nodes,
        string doctor,
        string status
    )
    {
        NodeVitals[] vitals = [.. nodes.Split(' ').Select(VitalsOf)];
        ClusterFacts facts = SampleHealth.Facts("n0 n1 n2", vitals);

        Checks checks = SampleHealth.Doctor(facts, ArchiveRules.Rules);
        string line = SampleHealth.Check(facts);

        Assert.StartsWith($"  {doctor}", checks.ToString(), StringComparison.Ordinal);
        Assert.Equal(doctor.StartsWith("ok", StringComparison.Ordinal) ? 1 : 0, checks.Count(CheckLevel.Ok));
        Assert.StartsWith(status, line, StringComparison.Ordinal);

        // An unknown replication lag doesn't hide a problem with the archive.
        Assert.StartsWith(
            status.StartsWith("OK", StringComparison.Ordinal) ? "WARNING unknown" : status,
            SampleHealth.Check(facts with { Default = facts.Default with { IsLagUnknown = true } }),
            StringComparison.Ordinal
        );
    }

    // A node of an older release reports no mode.
    [Theory]
    [InlineData("on on on", null)]
    [InlineData("off off off", null)]
    [InlineData("on released released", null)]
    [InlineData("on on witness", null)]
    [InlineData("off on on", "warning")]
    [InlineData("key-removed on on", "failing")]
    public void A_node_without_the_archive_key_is_reported_and_can_be_restarted(string modes, string? state)
    {
        NodeVitals[] vitals =
        [
            .. modes
                .Split(' ')
                .Select(static mode =>
                    ArchiveEncryptionRules.Mode.Set(
                        new NodeVitals { IsWitness = mode is "witness" },
                        mode is "released" ? null
                            : mode is "witness" ? ArchiveEncryptionRules.Off
                            : mode
                    )
                ),
        ];

        var health = HealthReport.Evaluate(SampleHealth.Facts("n0 n1 n2", vitals));

        Assert.Equal(state, health.Conditions.SingleOrDefault(IsOfEncryption)?.StateKey);
        Assert.DoesNotContain(health.ForRestart(null), IsOfEncryption);

        static bool IsOfEncryption(Condition each) => each.Kind == ArchiveEncryptionRules.Encryption;
    }

    private static NodeVitals VitalsOf(string kind, int position)
    {
        var bare = new NodeVitals { Version = "0.3.0" };
        NodeVitals released = bare with { Archive = "/backups", ArchiveBehind = position == 0 ? TimeSpan.Zero : null };
        NodeVitals reader = released with
        {
            ArchiveReadBack = ArchiveReadBack.Sufficient,
            ArchiveEntry = 7,
            ArchiveLag = TimeSpan.Zero,
        };
        NodeVitals vitals = kind switch
        {
            "without" => bare,
            "witness" => bare with { IsWitness = true },
            "none" => released with { ArchiveReadBack = ArchiveReadBack.None },
            "own" => reader with { ArchiveReadBack = ArchiveReadBack.Own },
            "mixed" => reader with { ArchiveReadBack = ArchiveReadBack.Mixed },
            "lagging" => reader with { ArchiveLag = TimeSpan.FromSeconds(53) },
            "failing" => reader with { ArchiveTrouble = "Nothing can be restored." },
            _ => reader,
        };
        return NodeVitals.TryRead(vitals.Encode())!;
    }
}
