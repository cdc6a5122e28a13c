using Graft.Consensus;
using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

/// <summary>The times and kinds of the faults that a seed generates.</summary>
public sealed class FaultScheduleTests
{
    [Fact]
    public void Omitting_faults_changes_neither_the_time_nor_the_random_choices_of_the_others()
    {
        List<Injected> all = Generate(kept: null);

        List<Injected> some = Generate(kept: [2, 5]);

        Assert.Equal([all[1], all[4]], some);
    }

    private static List<Injected> Generate(HashSet<int>? kept)
    {
        var random = new SeededRandom(1);
        var settings = new NodeRunSettings { Faults = kept };
        var options = new NodeWorldOptions(random.Fork(), replicatesEffects: false)
        {
            Rollouts = new RolloutPlan(random.Fork(), settings),
        };
        var loop = new WorldLoop(random.Fork());
        var streams = new RandomStreams(random);
        var phase = new RunPhase { IsCalm = false };
        var schedule = new FaultSchedule(loop, options, settings, phase, streams, new RunLog(loop, null));
        List<Injected> injected = [];
        loop.Root.Start(() =>
            schedule.InjectFaultsAsync(fault => injected.Add(new(loop.Elapsed, fault, streams.Faults.NextUInt64())))
        );
        loop.RunUntil(loop.DelayAsync(TimeSpan.FromMinutes(1)), TimeSpan.FromMinutes(2));
        return injected;
    }

    private sealed record Injected(TimeSpan At, NodeFault Fault, ulong FirstDraw);
}
