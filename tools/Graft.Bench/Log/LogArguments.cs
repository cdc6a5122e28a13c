using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Graft.Bench.Log;

/// <summary>The arguments of <c>./bench log</c>.</summary>
internal sealed record LogArguments
{
    internal const string Usage = """
        usage: ./bench log [options]

        Measures the write-ahead log with fsync enabled, and compares it with the raw limit of the same disk: a loop
        that appends the same bytes to a preallocated file and fsyncs it. See docs/internals/benchmarks.md.
        Defaults are in parentheses.

          --dir PATH        where to create the temporary data directory            (system temp directory)
          --sizes LIST      payload sizes in bytes, 16 to 65536                     (64,256,4096,65536)
          --appenders LIST  concurrent appenders, 1 to 65536                        (1,16,256,4096)
          --seconds S       measurement time per row, 0.1 to 600, in 5 rounds       (2)
          --recovery MIB    size of the log to recover, 16 to 16384                 (1024)
          --entries N       millions of entries for the memory benchmark, 1 to 100  (10)
          --only PART       run only latency, throughput, recovery or memory        (all)
          --rival etcd      compare the latency with etcd's log, in interleaved rounds
          --json            print JSON instead of tables
          --help            show this help
        """;

    internal static readonly string[] Parts = ["latency", "throughput", "recovery", "memory"];

    internal string? Directory { get; private init; }

    internal IReadOnlyList<int> Sizes { get; init; } = [64, 256, 4096, 65536];

    internal IReadOnlyList<int> Appenders { get; private init; } = [1, 16, 256, 4096];

    internal double Seconds { get; init; } = 2;

    internal int RecoveryMiB { get; private init; } = 1024;

    internal int MillionEntries { get; private init; } = 10;

    internal string? Only { get; init; }

    internal bool HasRival { get; private init; }

    internal bool IsJson { get; private init; }

    internal bool Includes(string part) => Only is null || Only == part;

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out LogArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new LogArguments();
        error = null;
        while (!args.IsEmpty && error is null)
        {
            string option = args[0];
            bool isFlag = option == "--json";
            string value = isFlag || args.Length < 2 ? "" : args[1];
            arguments = option switch
            {
                "--json" => arguments with { IsJson = true },
                "--dir" => arguments with { Directory = Existing(value, ref error) },
                "--sizes" => arguments with { Sizes = Numbers(option, value, 16, 65536, ref error) },
                "--appenders" => arguments with { Appenders = Numbers(option, value, 1, 65536, ref error) },
                "--seconds" => arguments with { Seconds = SecondsOf(value, ref error) },
                "--recovery" => arguments with { RecoveryMiB = Numbers(option, value, 16, 16384, ref error)[0] },
                "--entries" => arguments with { MillionEntries = Numbers(option, value, 1, 100, ref error)[0] },
                "--only" => arguments with { Only = Part(value, ref error) },
                "--rival" => arguments with { HasRival = IsRival(value, ref error) },
                _ => Unknown(arguments, option, ref error),
            };
            args = args[Math.Min(args.Length, isFlag ? 1 : 2)..];
        }

        return error is null;
    }

    private static string Existing(string value, ref string? error)
    {
        if (!System.IO.Directory.Exists(value))
        {
            error = $"--dir must be an existing directory, but was '{value}'.";
        }

        return value;
    }

    private static int[] Numbers(string option, string value, int least, int most, ref string? error)
    {
        string[] parts = value.Split(',');
        int[] numbers = new int[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            if (
                !int.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i])
                || numbers[i] < least
                || numbers[i] > most
            )
            {
                error = $"{option} values must be from {least} to {most}, but got '{value}'. Example: {option} {least}";
            }
        }

        return numbers;
    }

    private static double SecondsOf(string value, ref string? error)
    {
        if (
            !double.TryParse(value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
            || seconds is not (>= 0.1 and <= 600)
        )
        {
            error = $"--seconds must be a number from 0.1 to 600, but was '{value}'. Example: --seconds 5";
        }

        return seconds;
    }

    private static string Part(string value, ref string? error)
    {
        if (!Parts.Contains(value, StringComparer.Ordinal))
        {
            error =
                $"--only must be {string.Join(", ", Parts[..^1])} or {Parts[^1]}, but was '{value}'. "
                + "Omit it to run all parts.";
        }

        return value;
    }

    private static bool IsRival(string value, ref string? error)
    {
        if (value != "etcd")
        {
            error = $"--rival must be etcd, but was '{value}'.";
        }

        return true;
    }

    private static LogArguments Unknown(LogArguments arguments, string option, ref string? error)
    {
        error = $"Unknown option '{option}' for ./bench log. The options are listed below.";
        return arguments;
    }
}
