using System.Diagnostics;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>
/// Shrinks a failing node-layer seed by removing faults as long as the same invariant is still violated.
/// </summary>
/// <remarks>
/// Each fault has its own random stream, so removing one leaves the others unchanged. Scheduling does change, so a run
/// may pass without a fault that was unrelated to the failure. The remaining faults are sufficient for the failure, but
/// not necessarily minimal.
/// </remarks>
internal sealed class FaultShrinker(Arguments arguments)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private int _runs;

    private bool IsInTime =>
        _clock.Elapsed.TotalSeconds < (double.IsInfinity(arguments.Budget) ? 300 : arguments.Budget);

    internal int Run()
    {
        NodeSeedReport whole = Simulate(arguments.Faults, null);
        if (whole.Failure is null)
        {
            Console.WriteLine($"seed {arguments.From} passes, so there is nothing to shrink.");
            return 0;
        }

        string rule = KillTable.Shorten(whole.Failure);
        List<int> kept = [.. arguments.Faults ?? Enumerable.Range(1, whole.FaultsDrawn)];
        int before = kept.Count;
        int size = Math.Max(1, before / 2);
        for (bool isDone = kept.Count == 0; !isDone && IsInTime; )
        {
            bool isLess = TryWithout(ref kept, size, rule);
            isDone = size == 1 && !isLess;
            size = Math.Max(1, size / 2);
        }

        var lines = new List<string>();
        NodeSeedReport last = Simulate(kept, lines.Add);
        Console.WriteLine(
            $"seed {arguments.From} still fails with {kept.Count} of {before} faults (shrunk in {_runs} runs): "
                + $"{last.Failure}"
        );
        lines
            .Where(static line => line.Contains(" fault ", StringComparison.Ordinal))
            .ToList()
            .ForEach(Console.WriteLine);
        string faults = kept.Count == 0 ? "0" : string.Join(',', kept);
        Console.WriteLine(
            $"  replay: ./swarm {PlantedBug.Property}--layer node --seeds 1 --from {arguments.From} --seconds "
                + $"{arguments.Seconds} --faults {faults} --trace{(arguments.ForcesEffects ? " --effects" : "")}"
        );
        return 1;
    }

    private bool TryWithout(ref List<int> kept, int size, string rule)
    {
        bool isLess = false;
        for (int at = 0; at < kept.Count && IsInTime; )
        {
            List<int> fewer = [.. kept[..at], .. kept[Math.Min(kept.Count, at + size)..]];
            if (Simulate(fewer, null).Failure is { } failure && KillTable.Shorten(failure) == rule)
            {
                (kept, isLess) = (fewer, true);
            }
            else
            {
                at += size;
            }
        }

        return isLess;
    }

    private NodeSeedReport Simulate(IEnumerable<int>? faults, Action<string>? trace)
    {
        _runs++;
        return NodeWorld.Run(
            arguments.From,
            new NodeRunSettings
            {
                Seconds = arguments.Seconds,
                Faults = faults?.ToHashSet(),
                ReplicatesEffects = arguments.UsesEffects(arguments.From),
                Trace = trace,
            }
        );
    }
}
