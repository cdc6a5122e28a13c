using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Bench.Http;

namespace Graft.DataBench.Comparison;

/// <summary>The options of <c>./bench postgres</c>.</summary>
internal sealed record ComparisonArguments
{
    private static readonly string[] NotForClient =
    [
        "--workloads",
        "--clients",
        "--delays",
        "--client-delays",
        "--rows",
    ];

    internal static string Usage =>
        $"""
            Usage: ./bench postgres [options]

            Compares three Graft servers with a PostgreSQL primary and two standbys, through ADO.NET. Both acknowledge a
            commit after fsync on two of three nodes. Fails if the tables don't match the acknowledged operations.
            Requires Linux, and takes about 20 minutes. See docs/internals/benchmarks.md.

              --workloads A,…         some of the workloads below                   (all)
              --clients N,…           concurrent clients, each 1 to 200             (1,64)
              --delays MS,…           round trips between the nodes, each 0 to 200  (0,30)
              --client-delays MS,…    round trips to the leader, each 0 to 200      (0)
              --rows ROW,…            replaces the four options above; a row is
                                      WORKLOAD:CLIENTS[:DELAY[:CLIENT_DELAY]]
              --seconds S             seconds per measurement, 0.1 to 600           (3)
              --rounds N              number of rounds, 1 to 99                     (3)
              --warm-up S             seconds of load before the first round        (36)
              --postgres DIR          directory of the PostgreSQL binaries          (installed from conda-forge)
              --graft PATH            the Graft.Cli.dll to measure                  (the one that ./graft runs)
              --baseline PATH         another build's Graft.Cli.dll to measure too
              --baseline-client PATH  that build's Graft.Data.Core.dll, or for      (this build's)
                                      ./bench python its clients/python/graft
              --client PROGRAM        runs this program instead of the workloads,
                                      without delays, as ./bench python does
              --dir PATH              where to create the data directory            (the temporary directory)
              --help                  print this help

            {string.Join('\n', Workload.All.Select(static each => $"  {each.Name, -21} {each.Title}"))}
            """;

    internal IEnumerable<ComparisonRow> Rows =>
        ListedRows
        ?? (
            from delay in Delays
            from clientDelay in ClientDelays
            from workload in Workloads
            from clients in Clients
            select new ComparisonRow(workload, clients, delay, clientDelay)
        );

    internal double Seconds { get; private init; } = 3;

    internal int Rounds { get; private init; } = 3;

    internal double WarmUpSeconds { get; private init; } = 36;

    internal string Postgres { get; private init; } = "";

    internal string Graft { get; private init; } = "";

    internal string Directory { get; private init; } = Path.GetTempPath();

    internal string? Baseline { get; private init; }

    internal string? BaselineClient { get; private init; }

    /// <summary>The program that replaces the workloads, or null.</summary>
    internal string? Client { get; private init; }

    private IReadOnlyList<Workload> Workloads { get; init; } = Workload.All;

    private int[] Clients { get; init; } = [1, 64];

    private int[] Delays { get; init; } = [0, 30];

    private int[] ClientDelays { get; init; } = [0];

    private ComparisonRow[]? ListedRows { get; init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out ComparisonArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new ComparisonArguments();
        string[] given = [.. args];
        for (; !args.IsEmpty; args = args[2..])
        {
            (string option, string value) = (args[0], args.Length < 2 ? "" : args[1]);
            if (value.Length == 0 || arguments.With(option, value) is not { } next)
            {
                error = Usage.Contains($"  {option} ", StringComparison.Ordinal)
                    ? $"Invalid value '{value}' for {option}. The options are listed below."
                    : $"Unknown option '{option}' for ./bench postgres. The options are listed below.";
                return false;
            }

            arguments = next;
        }

        error =
            !File.Exists(Path.Join(arguments.Postgres, "initdb")) ? $"There is no initdb in '{arguments.Postgres}'."
            : !File.Exists(arguments.Graft) ? $"The file '{arguments.Graft}' doesn't exist."
            : arguments is { Baseline: null, BaselineClient: not null } ? "--baseline-client requires --baseline."
            : arguments.Client is not null && Array.Find(given, NotForClient.Contains) is { } unsupported
                ? $"{unsupported} applies only to the ADO.NET workloads."
            : arguments.BaselineClient is { } client && File.Exists(client) != (arguments.Client is null)
                ? "--baseline-client must be a file for ./bench postgres, and a directory for ./bench python."
            : null;
        return error is null;
    }

    // Returns null if the option is unknown or the value is invalid.
    private ComparisonArguments? With(string option, string value) =>
        option switch
        {
            "--workloads" when ParseWorkloads(value) is { } list => this with { Workloads = list },
            "--clients" when ParseNumbers(value, min: 1) is { } list => this with { Clients = list },
            "--delays" when ParseNumbers(value, min: 0) is { } list => this with { Delays = list },
            "--client-delays" when ParseNumbers(value, min: 0) is { } list => this with { ClientDelays = list },
            "--rows" when ParseRows(value) is { } list => this with { ListedRows = list },
            "--baseline" when File.Exists(value) => this with { Baseline = value },
            "--baseline-client" when Path.Exists(value) => this with { BaselineClient = Path.GetFullPath(value) },
            "--seconds" when ParseSeconds(value) is { } seconds => this with { Seconds = seconds },
            "--warm-up" when ParseSeconds(value) is { } seconds => this with { WarmUpSeconds = seconds },
            "--rounds" when HttpArguments.TryNumber(value, 99, out int rounds) => this with { Rounds = rounds },
            "--postgres" => this with { Postgres = Path.GetFullPath(value) },
            "--client" when File.Exists(value) => this with { Client = Path.GetFullPath(value) },
            "--graft" => this with { Graft = value },
            "--dir" when System.IO.Directory.Exists(value) => this with { Directory = Path.GetFullPath(value) },
            _ => null,
        };

    private static Workload[]? ParseWorkloads(string value)
    {
        string[] names = [.. value.Split(',').Distinct(StringComparer.Ordinal)];
        Workload[] found = [.. names.Select(Workload.Find).OfType<Workload>()];
        return found.Length == names.Length ? found : null;
    }

    private static ComparisonRow[]? ParseRows(string value)
    {
        ComparisonRow?[] rows = [.. value.Split(',').Select(ParseRow).Distinct()];
        return Array.Exists(rows, static row => row is null) ? null : [.. rows.OfType<ComparisonRow>()];
    }

    private static ComparisonRow? ParseRow(string value) =>
        value.Split(':') is { Length: >= 2 and <= 4 } parts
        && Workload.Find(parts[0]) is { } workload
        && ParseNumbers(parts[1], min: 1) is [var clients]
        && ParseNumbers(parts.ElementAtOrDefault(2) ?? "0", min: 0) is [var delay]
        && ParseNumbers(parts.ElementAtOrDefault(3) ?? "0", min: 0) is [var clientDelay]
            ? new ComparisonRow(workload, clients, delay, clientDelay)
            : null;

    private static int[]? ParseNumbers(string value, int min)
    {
        int[] numbers =
        [
            .. value
                .Split(',')
                .Select(static each => int.TryParse(each, CultureInfo.InvariantCulture, out int number) ? number : -1)
                .Distinct(),
        ];
        return Array.TrueForAll(numbers, number => number >= min && number <= 200) ? numbers : null;
    }

    private static double? ParseSeconds(string value) =>
        double.TryParse(value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds is >= 0.1 and <= 600
            ? seconds
            : null;
}
