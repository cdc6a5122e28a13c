using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Bench.Http;

namespace Graft.DataBench;

/// <summary>The options of <c>./bench dotnet</c>.</summary>
internal sealed record DataArguments
{
    internal const string Usage = """
        Usage: ./bench dotnet [options]

        Measures what a .NET application does with a database, through Dapper and through Entity Framework Core: it
        inserts a row, reads a row by its key, and runs the queries of a page. Three Graft servers with real flushes, a
        SQLite file and a PostgreSQL server take turns. docs/internals/benchmarks.md explains.

          --clients N,…   how many do it at once, each 1 to 1024   (1,16)
          --seconds S     measured seconds, 0.1 to 600             (2)
          --rounds N      how many of each, 1 to 99                (3)
          --postgres DIR  the folder with PostgreSQL's programs    (the newest below /usr/lib/postgresql; without
                          one, PostgreSQL is left out)
          --dir PATH      where the data lies, in a directory that is made there and removed
                          (the system's temporary one)
          --json          print JSON instead of text
          --help          print this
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
                    ? $"'{value}' is no value of {option}. The options are listed below."
                    : $"Expected an option of ./bench dotnet and got '{option}'. The options are listed below.";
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
