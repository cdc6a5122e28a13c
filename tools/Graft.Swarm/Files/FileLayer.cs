using System.Globalization;

namespace Graft.Swarm;

/// <summary>The replicated directories of <c>graft run</c> on a model of Linux's file system and inotify.</summary>
internal sealed class FileLayer : SeedLayer
{
    private long _steps;
    private long _commits;
    private long _syncs;
    private long _trashed;

    internal override string EventName => "steps";

    internal override string TraceName => "steps (step, event)";

    internal override long Events => _steps;

    internal override string Simulated => string.Create(CultureInfo.InvariantCulture, $"{_commits} commits");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        var world = new FileWorld(seed, trace);
        Task run = world.RunAsync();
        Exception? failure = run.IsCompleted
            ? run.Exception?.InnerException
            : new InvalidOperationException("The simulation has left its thread.");
        return new SeedOutcome(seed, world.Options, world.Digest, failure?.Message, failure?.StackTrace, () =>
            (_steps, _commits, _syncs, _trashed) = (
                _steps + world.Steps,
                _commits + world.Commits,
                _syncs + world.Syncs,
                _trashed + world.Trashed
            )
        );
    }

    internal override string ReplayCommand(ulong seed) =>
        $"./swarm {PlantedBug.Property}--layer files --seeds 1 --from {seed} --trace";

    internal override void PrintSums(long seeds, double seconds) =>
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{_steps} steps, {_commits} commits and {_syncs} syncs confirmed, "
                    + $"{_trashed} files found in the trash; {seconds:0.0} s"
            )
        );

    internal override Dictionary<string, object> Summarize(ulong from, long seeds, double seconds, object failures) =>
        new(StringComparer.Ordinal)
        {
            ["from"] = from,
            ["seeds"] = seeds,
            ["events"] = _steps,
            ["commits"] = _commits,
            ["syncs"] = _syncs,
            ["trashed"] = _trashed,
            ["seconds"] = seconds,
            ["failures"] = failures,
        };
}
