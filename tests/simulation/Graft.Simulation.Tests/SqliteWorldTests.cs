using System.Runtime.CompilerServices;
using Graft.Simulation.Nodes;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>
/// Seeded simulations of whole nodes with the SQLite state machine. <c>./swarm --layer sqlite</c> runs more seeds.
/// </summary>
public sealed class SqliteWorldTests
{
    // Seeds with few nodes, which crash several times a second.
    private static readonly ulong[] Eventful = [742, 2181, 3780, 4598];

    public static TheoryData<ulong, int, string> SeedsThatFailed => [.. Seeds.ThatFailedWithSqlite];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(SeedsThatFailed))]
    public void A_seed_that_failed_once_passes(ulong seed, int seconds, string found)
    {
        NodeSeedReport report = Run(seed, seconds);

        Assert.True(report.Failure is null, $"seed {seed} (it once found: {found})\n{report.Failure}\n{report.Where}");
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_leader_that_waits_for_a_transaction_before_it_stops_still_counts_as_leader()
    {
        NodeSeedReport report = NodeWorld.Run(
            9,
            new NodeRunSettings
            {
                Seconds = 8,
                Subject = NodeLayer.MakeDatabase(9, usesEffects: true, forcesWriteLock: false),
            }
        );

        Assert.Null(report.Failure);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_blocked_pool_causes_no_election_under_effects_replication_while_a_follower_has_applied_more()
    {
        NodeSeedReport report = NodeWorld.Run(
            6,
            new NodeRunSettings
            {
                Seconds = 8,
                Subject = NodeLayer.MakeDatabase(6, usesEffects: true, forcesWriteLock: false),
            }
        );

        Assert.Null(report.Failure);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_seed_is_deterministic_regardless_of_tracing_and_earlier_runs()
    {
        NodeSeedReport alone = Run(742, 2);
        Run(372, 1);
        var lines = new List<string>();

        NodeSeedReport again = Run(742, 2, lines.Add);

        Assert.Equal((alone.Digest, alone.Turns, alone.Acknowledged), (again.Digest, again.Turns, again.Acknowledged));
        Assert.NotEmpty(lines);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Sample_seeds_pass()
    {
        int count = TestTier.Size(quick: 2, all: Eventful.Length);
        (long acknowledged, long reads, long crashes) = (0, 0, 0);
        foreach (ulong seed in Eventful[..count])
        {
            NodeSeedReport report = Run(seed, 2);
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            (acknowledged, reads) = (acknowledged + report.Acknowledged, reads + report.ReadsServed);
            crashes += report
                .Faults.Where(static fault => fault.Key is "PowerLoss" or "Kill" or "DieInCall" or "Blackout")
                .Sum(static fault => fault.Value);
        }

        Assert.True(
            acknowledged > 50 * count && reads > 25 * count && crashes > 1 + count,
            $"{acknowledged} writes and {reads} reads were answered, and {crashes} times something crashed"
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_corrupt_database_is_discarded_and_nothing_acknowledged_is_lost() =>
        NodeScenario.AssertPasses(
            163,
            static () => new() { Seconds = 6, Subject = SqliteSubject.Make() },
            nameof(NodeMark.StateRotted),
            nameof(NodeMark.StateGivenUp)
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Subscribers_see_every_row_change_once_and_in_order_under_faults() => SeedSearch.Until(6, static seed =>
        {
            var subscribers = new ChangeSubscribers();
            var settings = new NodeRunSettings { Seconds = 2, Subject = SqliteSubject.Make(subscribers) };

            NodeSeedReport report = NodeWorld.Run(seed, settings);

            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
            return subscribers.Delivered >= 50 && report.Marks.ContainsKey("ChangesInterrupted");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_cluster_switches_to_effects_replication_under_load_and_faults() =>
        NodeScenario.AssertPasses(
            743,
            static () =>
                new()
                {
                    Seconds = 2,
                    HasLosses = false,
                    Subject = SqliteSubject.Make(effects: EffectsStart.UnderLoad),
                },
            nameof(EffectsMark.EffectsApplied),
            nameof(EffectsMark.PartsApplied)
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Pinned_pages_stay_unchanged_in_a_cluster_that_starts_with_effects_replication() =>
        NodeScenario.AssertPasses(
            2181,
            static () =>
                new()
                {
                    Seconds = 2,
                    HasLosses = false,
                    Subject = SqliteSubject.Make(effects: EffectsStart.AtCreation),
                },
            nameof(EffectsMark.PartsApplied),
            nameof(EffectsMark.OldVersionRead)
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_corrupt_page_store_is_discarded_and_nothing_acknowledged_is_lost() =>
        NodeScenario.AssertPasses(
            728,
            static () => new() { Seconds = 6, Subject = SqliteSubject.Make(effects: EffectsStart.AtCreation) },
            nameof(NodeMark.StateRotted),
            nameof(NodeMark.StateGivenUp)
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_finished_run_is_garbage_collected()
    {
        WeakReference trace = RunTraced(TestTier.Size<ulong[]>(quick: [742], all: [742, 3780]));

        GC.Collect();

        Assert.False(
            trace.IsAlive,
            "The trace is still reachable, so an object passed to SQLite references the world."
        );
    }

    // A separate method, so that no references stay on the stack.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference RunTraced(params ulong[] seeds)
    {
        var lines = new List<string>();
        Assert.All(seeds, seed => Run(seed, 2, lines.Add));
        Assert.Contains(lines, static line => line.Contains(" ends (", StringComparison.Ordinal));
        return new WeakReference(lines);
    }

    private static NodeSeedReport Run(ulong seed, int seconds, Action<string>? trace = null) =>
        NodeWorld.Run(
            seed,
            new NodeRunSettings
            {
                Seconds = seconds,
                Trace = trace,
                Subject = SqliteSubject.Make(),
            }
        );
}
