using System.Globalization;

namespace Graft.Bench.Log;

/// <summary>
/// Runs the same workload on etcd's write-ahead log, on the same disk, using a Go program in this repository.
/// </summary>
internal sealed class EtcdLogRival
{
    private const string Script = "tools/rival-etcd-wal/run";

    private readonly string _script;
    private int _runs;

    private EtcdLogRival(string script, string description) => (_script, Description) = (script, description);

    internal string Description { get; }

    /// <exception cref="BenchmarkFailedException">
    /// The rival can't be built here. The message names what is missing.
    /// </exception>
    internal static EtcdLogRival LookUp()
    {
        (string script, string version) = RivalScript.Require(Script);
        return new EtcdLogRival(script, version);
    }

    /// <summary>Returns the median time of a save, in microseconds.</summary>
    internal double Measure(string root, int size, int batch, TimeSpan duration)
    {
        string directory = Path.Combine(root, $"etcd-{_runs++}");
        (int status, string output, string errors) = RivalScript.Execute(
            _script,
            [
                "--dir",
                directory,
                "--size",
                Text(size),
                "--batch",
                Text(batch),
                "--seconds",
                duration.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture),
            ]
        );
        Directory.Delete(directory, recursive: true);
        return
            status == 0 && double.TryParse(output, NumberStyles.Float, CultureInfo.InvariantCulture, out double median)
            ? median
            : throw new BenchmarkFailedException(
                $"{Script} must print a latency in microseconds, but didn't. It exited with status {status}. "
                    + $"{errors.Trim()}"
            );
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
