using System.Runtime.CompilerServices;
using Graft.Simulation.Nodes;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>Seeded simulations of whole nodes and their clients.</summary>
public sealed class NodeWorldTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_is_deterministic_regardless_of_tracing_and_earlier_runs()
    {
        NodeSeedReport alone = Run(7, 3);
        Run(8, 2);
        var lines = new List<string>();

        NodeSeedReport again = NodeWorld.Run(
            7,
            new NodeRunSettings
            {
                Seconds = 3,
                HasLosses = false,
                Trace = lines.Add,
            }
        );

        Assert.Equal((alone.Digest, alone.Turns, alone.Acknowledged), (again.Digest, again.Turns, again.Acknowledged));
        Assert.NotEmpty(lines);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Sample_seeds_pass_and_cover_the_expected_events()
    {
        var faults = new SortedDictionary<string, long>(StringComparer.Ordinal);
        var marks = new HashSet<string>(StringComparer.Ordinal);
        (long acknowledged, long reads) = (0, 0);
        string[] rare =
        [
            nameof(NodeMark.MajorityServed),
            nameof(NodeMark.LossHealed),
            nameof(NodeMark.PartSufficed),
            nameof(NodeMark.MajorityLost),
            nameof(NodeMark.StateRotted),
            nameof(NodeMark.StateGivenUp),
            nameof(NodeMark.ApplyHaltedByDisk),
        ];

        // Any change in timing moves the rare events to other seeds, so the full sample grows until it has them all.
        int seeds = 0;
        while (seeds < TestTier.Size(quick: 6, all: 20) || (TestTier.IsAll && seeds < 100 && !marks.IsSupersetOf(rare)))
        {
            ulong seed = 1001 + (ulong)seeds++;
            NodeSeedReport report = NodeWorld.Run(seed, new NodeRunSettings { Seconds = 5, HasRollouts = false });
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            (acknowledged, reads) = (acknowledged + report.Acknowledged, reads + report.ReadsServed);
            marks.UnionWith(report.Marks.Keys);
            foreach ((string fault, long count) in report.Faults)
            {
                faults[fault] = faults.GetValueOrDefault(fault) + count;
            }
        }

        Assert.True(
            acknowledged > 25 * seeds && reads > 15 * seeds,
            $"{acknowledged} writes and {reads} reads were answered"
        );
        if (!TestTier.IsAll)
        {
            // Covering the rare events takes the full sample.
            return;
        }

        // Twenty seeds may miss a few rare faults. The swarm command counts all faults and their effects.
        NodeFault[] missing = [.. Enum.GetValues<NodeFault>().Where(fault => !faults.ContainsKey(fault.ToString()))];
        Assert.True(missing.Length <= 5, $"These never happened: {string.Join(", ", missing)}");
        Assert.All(rare, mark => Assert.Contains(mark, marks));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_with_effects_replication_passes_and_applies_parts() =>
        NodeScenario.AssertPasses(
            1,
            static () =>
                new()
                {
                    Seconds = 5,
                    HasLosses = false,
                    ReplicatesEffects = true,
                },
            nameof(EffectsMark.PartsApplied)
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_with_leader_priorities_and_a_rolling_upgrade_passes_and_uses_both()
    {
        NodeSeedReport report = Run(65, 5);

        Assert.True(report.Failure is null, $"{report.Options}\n{report.Failure}\n{report.Where}");
        Assert.All((string[])["TookOver", "PriorityPaused", "VersionActivated"], mark =>
            Assert.Contains(mark, report.Marks.Keys)
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Omitting_a_fault_does_not_change_the_others()
    {
        List<string> all = TraceFaults(null);
        List<string> some = TraceFaults([1, 3]);

        Assert.True(all.Count >= 3, $"{all.Count} faults");
        Assert.Equal([all[0], all[2]], some);
    }

    private static List<string> TraceFaults(HashSet<int>? kept)
    {
        var lines = new List<string>();
        NodeWorld.Run(
            1001,
            new NodeRunSettings
            {
                Seconds = 5,
                Faults = kept,
                Trace = lines.Add,
            }
        );
        return
        [
            .. lines
                .Where(static line => line.Contains(" fault ", StringComparison.Ordinal))
                .Select(static line => line[line.IndexOf(" fault ", StringComparison.Ordinal)..]),
        ];
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(2)] // A witness removed while offline knew no peer addresses after its restart.
    [InlineData(11)]
    [InlineData(148)] // A node that didn't know yet that it was a witness served a read without any state.
    [InlineData(188)] // A node forgot its removal in a crash, and by then all the peers it knew were gone.
    public void Seeds_that_once_failed_pass(ulong seed)
    {
        NodeSeedReport report = NodeWorld.Run(
            seed,
            new NodeRunSettings
            {
                Seconds = 30,
                HasLosses = false,
                HasStateFaults = false,
                HasRollouts = false,
            }
        );
        Assert.True(report.Failure is null, $"{report.Options}\n{report.Failure}\n{report.Where}");
    }

    // In this seed, a witness with an on-disk state loses its log, and gets reads before any leader contacts it.
    [Fact]
    [Trait("Tier", "All")]
    public void A_witness_that_has_lost_its_log_serves_no_reads()
    {
        NodeSeedReport report = NodeWorld.Run(136, new NodeRunSettings { Seconds = 30 });
        Assert.True(report.Failure is null, $"{report.Options}\n{report.Failure}\n{report.Where}");
    }

    // In this seed the first group has three voters, and another one has two.
    [Fact]
    [Trait("Tier", "All")]
    public void No_machine_loses_its_log_while_any_group_needs_its_vote()
    {
        NodeSeedReport report = NodeWorld.Run(
            90,
            new NodeRunSettings
            {
                Seconds = 12,
                HasStateFaults = false,
                HasRollouts = false,
            }
        );

        Assert.True(report.Failure is null, $"{report.Options}\n{report.Failure}\n{report.Where}");
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_finished_run_is_garbage_collected()
    {
        WeakReference trace = RunTraced(TestTier.Size<ulong[]>(quick: [1001, 1002], all: [1001, 1002, 1003, 1004]));

        GC.Collect();

        Assert.False(trace.IsAlive, "The trace is still reachable, so a longer-lived object references the world.");
    }

    // A separate method, so that no references stay on the stack.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference RunTraced(params ulong[] seeds)
    {
        var lines = new List<string>();
        Assert.All(seeds, seed => NodeWorld.Run(seed, new NodeRunSettings { Seconds = 5, Trace = lines.Add }));
        Assert.Contains(lines, static line => line.Contains(" ends (", StringComparison.Ordinal));
        return new WeakReference(lines);
    }

    private static NodeSeedReport Run(ulong seed, int seconds) =>
        NodeWorld.Run(seed, new NodeRunSettings { Seconds = seconds, HasLosses = false });
}
