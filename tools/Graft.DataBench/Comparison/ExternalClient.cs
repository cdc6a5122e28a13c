using System.Diagnostics;
using System.Globalization;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>Lets a program in another language measure both clusters.</summary>
internal static class ExternalClient
{
    /// <summary>
    /// Runs the program, which prints its own results. Its arguments are the URLs of Graft and PostgreSQL, the seconds
    /// per measurement, the number of rounds, and the seconds of the warm-up. With a baseline, its URL follows, and
    /// then the path of its client if that was given.
    /// </summary>
    /// <returns>A description of the run.</returns>
    internal static async Task<string> CompareAsync(
        string program,
        ComparisonArguments arguments,
        string root,
        CancellationToken stop
    )
    {
        Directory.CreateDirectory(root);
        try
        {
            await Progress.SayAsync($"starting the clusters");
            await using var graft = new GraftCluster("graft", arguments.Graft, provider: null);
            await using var postgres = new PostgresCluster(arguments.Postgres);
            await using GraftCluster? baseline = arguments.Baseline is { } path
                ? new GraftCluster("baseline", path, provider: null)
                : null;
            IComparedCluster[] all = baseline is null ? [graft, postgres] : [graft, postgres, baseline];
            foreach (IComparedCluster cluster in all)
            {
                await cluster.StartAsync(root, static port => port, static port => port, stop);
            }

            double[] numbers = [arguments.Seconds, arguments.Rounds, arguments.WarmUpSeconds];
            await RunAsync(
                program,
                [
                    graft.Url,
                    postgres.Url,
                    .. numbers.Select(static each => each.ToString(CultureInfo.InvariantCulture)),
                    .. new[] { baseline?.Url, arguments.BaselineClient }.OfType<string>(),
                ],
                stop
            );
            foreach (IComparedCluster cluster in all)
            {
                await cluster.ExpectUnchangedAsync(stop);
            }

            return $"The clusters had three nodes each: {string.Join(", ", all.Select(static each => each.Name))}.";
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task RunAsync(string program, string[] arguments, CancellationToken stop)
    {
        using Process process = Process.Start(program, arguments);
        try
        {
            await process.WaitForExitAsync(stop);
        }
        finally
        {
            process.Kill();
        }

        if (process.ExitCode != 0)
        {
            throw new BenchmarkFailedException($"{program} exited with status {process.ExitCode}.");
        }
    }
}
