using System.Globalization;

namespace Graft.Bench;

/// <summary>
/// Runs the same workload on etcd's raft library, using a Go program that a script in this repository builds and runs.
/// </summary>
internal sealed class EtcdRival
{
    private const string Script = "tools/rival-etcd-raft/run";

    private readonly string? _script;

    private EtcdRival(string? script, string description)
    {
        _script = script;
        Description = description;
    }

    /// <summary>The version that was measured, or the reason why none was.</summary>
    internal string Description { get; }

    /// <summary>Whether the rival can run here. If not, recorded results from another run are used.</summary>
    internal bool IsMeasured => _script is not null;

    /// <summary>
    /// Builds the rival if it was requested. If Go or the library is missing, the description explains that.
    /// </summary>
    internal static EtcdRival? LookUp(CoreArguments arguments)
    {
        if (!arguments.HasRival)
        {
            return null;
        }

        string? script = RivalScript.Find(Script);
        if (script is null)
        {
            return new EtcdRival(
                null,
                $"etcd raft, not measured: {Script} was not found in {AppContext.BaseDirectory} or its "
                    + "parent directories."
            );
        }

        (int status, string output, string errors) = RivalScript.Execute(script, ["--version"]);
        return status == 0
            ? new EtcdRival(script, output.Trim())
            : new EtcdRival(null, $"etcd raft 3.4.23, results from another run: the build failed.\n{errors.Trim()}");
    }

    /// <summary>Runs one round in a separate process, which warms up before measuring.</summary>
    /// <exception cref="BenchmarkFailedException">
    /// The process failed or didn't print the two expected numbers.
    /// </exception>
    internal Sample Measure(ProposalCase shape, TimeSpan duration)
    {
        string seconds = duration.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        string mode = shape.Mode == ProposalMode.Closed ? "closed" : "pipelined";
        (int status, string output, string errors) = RivalScript.Execute(
            _script!,
            ["--nodes", Text(shape.Nodes), "--batch", Text(shape.Batch), "--mode", mode, "--seconds", seconds]
        );
        string[] figures = output.Split(' ', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (
            status == 0
            && figures.Length == 2
            && double.TryParse(figures[0], NumberStyles.Float, CultureInfo.InvariantCulture, out double perSecond)
            && double.TryParse(figures[1], NumberStyles.Float, CultureInfo.InvariantCulture, out double bytes)
        )
        {
            return new Sample(1e9 / perSecond, bytes);
        }

        throw new BenchmarkFailedException(
            $"{Script} must print proposals per second and bytes per proposal, but exited with status {status} and "
                + $"printed '{output.Trim()}'. {errors.Trim()}"
        );
    }

    /// <summary>
    /// Proposals per second with 3 nodes, recorded on a 2-core machine with etcd 3.4.23. Indicates only the order of
    /// magnitude.
    /// </summary>
    internal static double? NotedElsewhere(ProposalCase shape) =>
        shape switch
        {
            { Mode: ProposalMode.Closed, Nodes: 3, Batch: 1 } => 158_000,
            { Mode: ProposalMode.Pipelined, Nodes: 3, Batch: 64 } => 224_000,
            _ => null,
        };

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
