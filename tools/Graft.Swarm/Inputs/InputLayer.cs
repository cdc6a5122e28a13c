using System.Diagnostics;
using System.Globalization;

namespace Graft.Swarm;

/// <summary>
/// Applies generated inputs to the databases of three nodes and compares the results with plain SQLite.
/// </summary>
internal sealed class InputLayer : SeedLayer
{
    private const int InputsEach = 60;

    private readonly SortedDictionary<string, long> _refusals = new(StringComparer.Ordinal);
    private long _inputs;
    private (TimeSpan Time, ulong Seed) _slowest;

    internal override string EventName => "inputs";

    internal override string TraceName => "inputs of the shortest failing script";

    internal override long Events => _inputs;

    /// <summary>The same stack size as a node's threads, because SQLite compiles statements recursively.</summary>
    internal override int StackBytes => 64 << 20;

    internal override string Simulated => string.Create(CultureInfo.InvariantCulture, $"{_inputs} inputs");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        var draws = new InputDraws(seed);
        InputStep[] steps = draws.WithEffectsOnly(draws.Script(InputsEach));
        var refusals = new List<string>();
        var clock = Stopwatch.StartNew();
        (int At, string Message)? fault = InputStory.Run(steps, refusals.Add, out ulong digest);
        TimeSpan time = clock.Elapsed;
        string? where = null;
        int played = fault?.At + 1 ?? steps.Length;
        string? message = fault?.Message;
        if (trace is not null)
        {
            IEnumerable<InputStep> shown = fault is null ? steps : Shorten(steps[..(fault.Value.At + 1)], ref fault);
            foreach (InputStep step in shown)
            {
                trace(step.ToString());
            }

            where = fault?.Message;
        }

        return new SeedOutcome(seed, $"{steps.Length} inputs", digest, message, where, () =>
        {
            _slowest = time > _slowest.Time ? (time, seed) : _slowest;
            Count(played, refusals);
        });
    }

    internal override string ReplayCommand(ulong seed) =>
        $"./swarm {PlantedBug.Property}--layer input --seeds 1 --from {seed} --trace";

    internal override void PrintSums(long seeds, double seconds)
    {
        Console.WriteLine(Columns.Wrap("rejected:", _refusals.Select(static one => $"{one.Key} {one.Value}")));
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{_inputs} inputs, {60 * _inputs / seconds:0} per minute; {seconds:0.0} s; slowest seed: "
                    + $"{_slowest.Seed} ({_slowest.Time.TotalSeconds:0.0} s)"
            )
        );
    }

    internal override Dictionary<string, object> Summarize(ulong from, long seeds, double seconds, object failures) =>
        new(StringComparer.Ordinal)
        {
            ["from"] = from,
            ["seeds"] = seeds,
            ["inputs"] = _inputs,
            ["seconds"] = seconds,
            ["refusals"] = _refusals,
            ["failures"] = failures,
        };

    // Remove inputs that the failure doesn't depend on, longest runs first.
    private static List<InputStep> Shorten(InputStep[] steps, ref (int At, string Message)? fault)
    {
        var least = steps.ToList();
        for (int length = Math.Max(1, least.Count / 2); length > 0; length /= 2)
        {
            for (int at = least.Count - length; at >= 0; at -= length)
            {
                List<InputStep> tried = [.. least[..at], .. least[(at + length)..]];
                if (tried.Count > 0 && InputStory.Run(tried, null, out _) is { } still)
                {
                    (least, fault) = (tried[..(still.At + 1)], still);
                    at = Math.Min(at, least.Count);
                }
            }
        }

        return least;
    }

    private void Count(int inputs, List<string> refusals)
    {
        _inputs += inputs;
        foreach (string refusal in refusals)
        {
            _refusals[refusal] = _refusals.GetValueOrDefault(refusal) + 1;
        }
    }
}
