using Graft.Simulation.Core;

namespace Graft.Simulation.Tests;

public sealed class WorldTests
{
    public static TheoryData<ulong, string> SeedsThatFailed
    {
        get
        {
            var data = new TheoryData<ulong, string>();
            foreach ((ulong seed, string found) in Seeds.ThatFailed)
            {
                data.Add(seed, found);
            }

            return data;
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_is_deterministic_regardless_of_earlier_runs()
    {
        SeedReport alone = Run(7, 2);

        for (ulong other = 100; other < 120; other++)
        {
            Run(other, 1);
            SeedReport again = Run(7, 2);
            Assert.Equal(alone.Digest, again.Digest);
            Assert.Equal(alone.Events, again.Events);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Tracing_does_not_change_a_run()
    {
        SeedReport unseen = Run(11, 2);
        var lines = new List<string>();

        SeedReport seen = World.Run(
            11,
            new RunSettings
            {
                Seconds = 2,
                HasLosses = false,
                Trace = lines.Add,
            }
        );

        Assert.Equal(unseen.Digest, seen.Digest);
        Assert.NotEmpty(lines);
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(SeedsThatFailed))]
    public void Seeds_that_once_failed_pass(ulong seed, string found)
    {
        SeedReport report = Run(seed, 30);

        Assert.True(
            report.Failure is null,
            $"seed {seed} (it once found: {found})\n{report.Options}\n{report.Failure}"
        );
    }

    [Fact]
    public void Sample_seeds_pass_and_cover_the_expected_events()
    {
        var tally = new Tally();
        for (ulong seed = 1001; seed <= 1030; seed++)
        {
            SeedReport report = World.Run(seed, new RunSettings { Seconds = 10 });
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}");
            tally.Add(report.Tally);
        }

        Probe[] everyday =
        [
            Probe.LeaderElected,
            Probe.FollowerTruncated,
            Probe.SnapshotFetched,
            Probe.InstallReplacedLog,
            Probe.CrashLostWrites,
            Probe.ReadUnderLease,
            Probe.ReadByFollower,
            Probe.JointLeft,
            Probe.TransferSucceeded,
            Probe.MessageToEarlierLife,
            Probe.LogLost,
            Probe.PowerLost,
            Probe.SomeDied,
            Probe.MajorityLost,
        ];
        Assert.All(everyday, probe => Assert.True(tally[probe] > 0, $"{probe} was never hit"));
    }

    private static SeedReport Run(ulong seed, int seconds) =>
        World.Run(seed, new RunSettings { Seconds = seconds, HasLosses = false });
}
