using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Graft.Bench.Http;

/// <summary>The arguments of <c>./bench replication</c>.</summary>
internal sealed record ReplicationArguments
{
    internal const string Usage = """
        usage: ./bench replication --rival graft=PATH [options]

        Compares the replication of this build with that of another. Two clusters of three server processes are
        measured over HTTP in alternating rounds, with data on disk and fsync enabled. Defaults are in parentheses.

          --workloads W,…      inserts: one row of 100 bytes per request                    (all)
                               indexes: the same with two indexes on random keys
                               reads:   a lease read of one row by a random primary key
          --clients N,…        concurrent clients, 1 to 1024 for each value                 (1,64,1000)
          --seconds S          measurement time per round, 0.1 to 600. Each round starts    (3)
                               with a warm-up of a third of that, limited to 1 to 5 s
          --rounds N           number of rounds, 1 to 99                                    (3)
          --warm-up S          unmeasured load before each workload, 0.1 to 600             (8)
          --rival graft=PATH   the other build; PATH is its Graft.Cli.dll
          --dir PATH           where to create the temporary data directory                 (system temp directory)
          --json               print JSON instead of text
          --help               show this help
        """;

    internal IReadOnlyList<HttpWorkload> Workloads { get; init; } = HttpWorkload.All;

    internal IReadOnlyList<int> Clients { get; init; } = [1, 64, 1000];

    internal double Seconds { get; init; } = 3;

    internal int Rounds { get; init; } = 3;

    internal double WarmUpSeconds { get; init; } = 8;

    internal string? OtherBuild { get; init; }

    internal string? Directory { get; init; }

    internal bool IsJson { get; init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out ReplicationArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        (arguments, error) = (new ReplicationArguments(), null);
        while (!args.IsEmpty && error is null)
        {
            string option = args[0];
            string value = option == "--json" || args.Length < 2 ? "" : args[1];
            ReplicationArguments? changed = arguments.With(option, value);
            arguments = changed ?? arguments;
            error =
                changed is not null ? null
                : Usage.Contains($"\n  {option} ", StringComparison.Ordinal)
                    ? $"Invalid value '{value}' for {option}. The options are listed below."
                : $"Unknown option '{option}' for ./bench replication. The options are listed below.";
            args = args[Math.Min(args.Length, option == "--json" ? 1 : 2)..];
        }

        return error is null;
    }

    private static double? ParseSeconds(string value) =>
        double.TryParse(value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds is >= 0.1 and <= 600
            ? seconds
            : null;

    private static HttpWorkload[]? ParseWorkloads(string value)
    {
        var names = new HashSet<string>(value.Split(','), StringComparer.Ordinal);
        HttpWorkload[] known = [.. HttpWorkload.All.Where(workload => names.Contains(workload.Name))];
        return known.Length == names.Count ? known : null;
    }

    private ReplicationArguments? With(string option, string value) =>
        option switch
        {
            "--json" => this with { IsJson = true },
            "--workloads" when ParseWorkloads(value) is { } workloads => this with { Workloads = workloads },
            "--clients" when HttpArguments.ParseMany(value) is { } many => this with { Clients = many },
            "--seconds" when ParseSeconds(value) is { } seconds => this with { Seconds = seconds },
            "--rounds" when HttpArguments.TryNumber(value, 99, out int rounds) => this with { Rounds = rounds },
            "--warm-up" when ParseSeconds(value) is { } seconds => this with { WarmUpSeconds = seconds },
            "--rival" when OwnHttpCluster.FindOtherBuild(value) is { } build => this with { OtherBuild = build },
            "--dir" when System.IO.Directory.Exists(value) => this with { Directory = value },
            _ => null,
        };
}
