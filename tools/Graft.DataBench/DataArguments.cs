using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Bench.Http;

namespace Graft.DataBench;

/// <summary>The options of <c>./bench dotnet</c>.</summary>
internal sealed record DataArguments
{
    internal const string Usage = """
        Usage: ./bench dotnet [options]

        Benchmarks typical .NET database access through Dapper and Entity Framework Core: inserting a row, reading a
        row by key, and running the queries for one page. Interleaves rounds on a three-node Graft cluster with fsync
        enabled, a SQLite file and a PostgreSQL server. See docs/internals/benchmarks.md.

          --clients N,…   concurrent clients, each 1 to 1024       (1,16)
          --seconds S     seconds per measurement, 0.1 to 600      (2)
          --rounds N      number of rounds, 1 to 99                (3)
          --postgres DIR  directory of the PostgreSQL binaries     (the newest under /usr/lib/postgresql; if there
                          is none, PostgreSQL is skipped)
          --dir PATH      where to create the temporary data directory
                          (the system's temporary directory)
          --json          print JSON instead of text
          --help          print this help
        """;

    internal IReadOnlyList<int> Clients { get; private init; } = [1, 16];

    internal double Seconds { get; private init; } = 2;

    internal int Rounds { get; private init; } = 3;

    internal string? Postgres { get; private init; } = PostgresServer.FindPrograms();

    internal string? Directory { get; private init; }

    internal bool IsJson { get; private init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out DataArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new DataArguments();
        error = null;
        while (!args.IsEmpty && error is null)
        {
            string option = args[0];
            bool isAlone = option == "--json";
            string value = isAlone || args.Length < 2 ? "" : args[1];
            if (arguments.With(option, value) is { } next)
            {
                arguments = next;
                args = args[(isAlone ? 1 : 2)..];
            }
            else
            {
                error = Usage.Contains($"  {option} ", StringComparison.Ordinal)
                    ? $"Invalid value '{value}' for {option}. The options are listed below."
                    : $"Unknown option '{option}' for ./bench dotnet. The options are listed below.";
            }
        }

        return error is null;
    }

    // Returns null if the option is unknown or the value is invalid.
    private DataArguments? With(string option, string value) =>
        option switch
        {
            "--json" => this with { IsJson = true },
            "--clients" when HttpArguments.ParseMany(value) is { } many => this with { Clients = many },
            "--rounds" when HttpArguments.TryNumber(value, 99, out int rounds) => this with { Rounds = rounds },
            "--seconds"
                when double.TryParse(
                    value,
                    NumberStyles.AllowDecimalPoint,
                    CultureInfo.InvariantCulture,
                    out double seconds
                ) && seconds is >= 0.1 and <= 600 => this with
            {
                Seconds = seconds,
            },
            "--postgres" when File.Exists(Path.Join(value, "initdb")) => this with { Postgres = value },
            "--dir" when System.IO.Directory.Exists(value) => this with { Directory = value },
            _ => null,
        };
}
