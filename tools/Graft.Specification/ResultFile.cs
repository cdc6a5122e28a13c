using System.Globalization;

namespace Graft.Specification;

/// <summary>Stores each test's latest result for a provider, in artifacts/specification.</summary>
internal sealed class ResultFile : IDisposable
{
    // Separates the results of two runs.
    private const string Run = "Run";

    private readonly StreamWriter _file;

    /// <summary>Opens the file to record a run.</summary>
    /// <param name="isWhole">Whether all tests run, in which case earlier results are discarded.</param>
    internal ResultFile(bool isWhole)
    {
        _file = new StreamWriter(PathOf(Provider.IsMicrosofts), append: !isWhole) { AutoFlush = true };
        _file.WriteLine(Run);
    }

    public void Dispose() => _file.Dispose();

    internal void Add(Result result) =>
        _file.WriteLine(
            string.Join(
                '\t',
                result.Outcome,
                result.Test,
                OneLine(result.Arguments),
                result.Seconds.ToString(CultureInfo.InvariantCulture),
                OneLine(result.Message)
            )
        );

    /// <summary>Reads each test's results from its latest run, keyed by class and method.</summary>
    internal static Dictionary<string, List<Result>> Read(bool ofMicrosofts)
    {
        var last = new Dictionary<string, List<Result>>(StringComparer.Ordinal);
        var run = new HashSet<string>(StringComparer.Ordinal);
        foreach (string line in File.Exists(PathOf(ofMicrosofts)) ? File.ReadLines(PathOf(ofMicrosofts)) : [])
        {
            string[] parts = line.Split('\t');
            if (parts is not [var outcome, var test, var arguments, var seconds, var message])
            {
                run.Clear();
                continue;
            }

            if (run.Add(test))
            {
                last[test] = [];
            }

            last[test]
                .Add(
                    new Result(
                        test,
                        arguments,
                        decimal.Parse(seconds, CultureInfo.InvariantCulture),
                        Enum.Parse<Outcome>(outcome),
                        message
                    )
                );
        }

        return last;
    }

    private static string OneLine(string text) => text.ReplaceLineEndings(" ").Replace('\t', ' ');

    private static string PathOf(bool ofMicrosofts)
    {
        // Relative to artifacts/bin/Graft.Specification/release.
        string folder = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "specification"));
        Directory.CreateDirectory(folder);
        return Path.Combine(folder, ofMicrosofts ? "microsoft.tsv" : "graft.tsv");
    }
}
