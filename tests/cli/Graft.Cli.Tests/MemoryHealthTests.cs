using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

public sealed class MemoryHealthTests
{
    [Fact]
    public void Doctor_warns_for_ten_minutes_after_a_request_was_refused_memory()
    {
        var time = new Minutes();
        var memory = new SqliteMemory(new MemoryShares(1 << 30));
        var health = new MemoryHealth(memory, time);

        memory.CountRefusal();
        string recent = Doctor();
        time.Now = 10;

        Assert.Contains("warn  n0 is short of memory", recent, StringComparison.Ordinal);
        Assert.DoesNotContain("memory", Doctor(), StringComparison.Ordinal);

        string Doctor()
        {
            NodeVitals[] vitals = [health.AddTo(new NodeVitals { Name = "n0" })];
            return SampleHealth.Doctor(SampleHealth.Facts("n0 n1 n2", vitals), MachineRules.Rules).ToString();
        }
    }

    [Theory]
    [InlineData(false, 2, true)]
    [InlineData(false, 3, false)]
    [InlineData(true, 1, false)]
    public void Doctor_warns_if_a_committed_statement_could_exhaust_the_memory(
        bool replicatesEffects,
        long gibibytes,
        bool warns
    )
    {
        var health = new MemoryHealth(new SqliteMemory(new MemoryShares(gibibytes << 30)), new Minutes());
        NodeVitals[] vitals = [health.AddTo(new NodeVitals { Name = "n0", ReplicatesEffects = replicatesEffects })];

        string doctor = SampleHealth.Doctor(SampleHealth.Facts("n0 n1 n2", vitals), MachineRules.Rules).ToString();

        Assert.Equal(warns, doctor.Contains("which one write can exhaust", StringComparison.Ordinal));
    }

    private sealed class Minutes : TimeProvider
    {
        public override long TimestampFrequency => 1;

        internal long Now { get; set; }

        public override long GetTimestamp() => 60 * Now;
    }
}
