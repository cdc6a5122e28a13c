using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Bench.Http;

namespace Graft.Bench.Transactions;

/// <summary>The arguments of <c>./bench transactions</c>.</summary>
internal sealed record TransactionsArguments
{
    internal const string Usage = """
        usage: ./bench transactions [options]

        Measures interactive transactions on three servers with fsync enabled. Each client calls the leader over HTTP.
        A transaction reads a row's counter and increments it, and is retried immediately after a conflict. In
        interleaved rounds, the same statements run on a local SQLite file, between BEGIN IMMEDIATE and COMMIT.
        See docs/internals/benchmarks.md. Defaults are in parentheses.

          --clients N,…   concurrent transactions, 1 to 250 for each value          (1,16,64; with --insert 20)
          --rows N        number of rows that the clients choose from               (1000)
          --insert        insert a parent and three children with generated IDs instead, and read them back. Also
                          measures plain writes by other clients: alone, during these transactions, and while the same
                          statements run as autocommit requests
          --join          send the begin with the first statement and the commit with the last
          --optimistic    take no write lock. By default, a transaction takes it at its first write
          --writers N     with --insert: clients that send plain writes, 0 to 250   (4)
          --pause MS      delay before each request of a transaction, to simulate
                          an application's think time, 0 to 10000                   (0; with --insert 100)
          --rival graft=PATH  without --insert: compare with another build of Graft; PATH is its Graft.Cli.dll
          --seconds S     measurement time per round, 0.1 to 600                    (3)
          --commits N     for a smoke test: end a round after N commits per client, instead of after --seconds
          --rounds N      number of rounds, 1 to 99                                 (3)
          --dir PATH      where to create the temporary data directory              (system temp directory)
          --json          print JSON instead of text
          --help          show this help
        """;

    // A node allows 500 open transactions, and half of that for one user at one address.
    private const int ClientsMax = 250;

    internal IReadOnlyList<int> Clients
    {
        get =>
            field.Count > 0 ? field
            : IsInsert ? [20]
            : [1, 16, 64];
        init;
    } = [];

    internal int Rows { get; private init; } = 1000;

    internal bool IsInsert { get; private init; }

    internal bool IsJoined { get; private init; }

    internal bool IsOptimistic { get; private init; }

    internal int Writers { get; private init; } = 4;

    internal TimeSpan Pause => ChosenPause ?? TimeSpan.FromMilliseconds(IsInsert ? 100 : 0);

    internal double Seconds { get; init; } = 3;

    internal int? Commits { get; private init; }

    internal int Rounds { get; init; } = 3;

    /// <summary>The warm-up time of each cluster; null for five times the length of a round, up to a limit.</summary>
    internal double? WarmSeconds { get; init; }

    internal string? Directory { get; private init; }

    internal string? OtherBuild { get; private init; }

    internal bool IsJson { get; private init; }

    private TimeSpan? ChosenPause { get; init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out TransactionsArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new TransactionsArguments();
        error = null;
        while (!args.IsEmpty && error is null)
        {
            string option = args[0];
            bool isAlone = option is "--json" or "--insert" or "--join" or "--optimistic";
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
                    : $"Unknown option '{option}' for ./bench transactions. The options are listed below.";
            }
        }

        return error is null;
    }

    // Returns null if the option is unknown or the value is invalid.
    private TransactionsArguments? With(string option, string value) =>
        option switch
        {
            "--json" => this with { IsJson = true },
            "--insert" => this with { IsInsert = true },
            "--join" => this with { IsJoined = true },
            "--optimistic" => this with { IsOptimistic = true },
            "--clients"
                when HttpArguments.ParseMany(value) is { } many && many.TrueForAll(static one => one <= ClientsMax) =>
                this with
                {
                    Clients = many,
                },
            "--rows" when HttpArguments.TryNumber(value, 10_000_000, out int rows) => this with { Rows = rows },
            "--writers" when value == "0" => this with { Writers = 0 },
            "--writers" when HttpArguments.TryNumber(value, ClientsMax, out int writers) => this with
            {
                Writers = writers,
            },
            "--pause" when value == "0" => this with { ChosenPause = TimeSpan.Zero },
            "--pause" when HttpArguments.TryNumber(value, 10_000, out int pause) => this with
            {
                ChosenPause = TimeSpan.FromMilliseconds(pause),
            },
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
            "--commits" when HttpArguments.TryNumber(value, 1_000_000, out int commits) => this with
            {
                Commits = commits,
            },
            "--rounds" when HttpArguments.TryNumber(value, 99, out int rounds) => this with { Rounds = rounds },
            "--rival" when OwnHttpCluster.FindOtherBuild(value) is { } build => this with { OtherBuild = build },
            "--dir" when System.IO.Directory.Exists(value) => this with { Directory = value },
            _ => null,
        };
}
