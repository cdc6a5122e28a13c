using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Bench.Http;

namespace Graft.Bench.Transactions;

/// <summary>The arguments of <c>./bench transactions</c>.</summary>
internal sealed record TransactionsArguments
{
    internal const string Usage = """
        usage: ./bench transactions [options]

        Measures transactions that stay open between their requests, on three servers with real flushes. Each client
        calls the leader over HTTP. A transaction reads the number of a row and writes the next one. After a conflict
        it's run again at once. The same statements run in turns on a local SQLite file, between BEGIN IMMEDIATE and
        COMMIT. docs/internals/benchmarks.md explains.

          --clients N,…   how many have a transaction at once, each 1 to 250        (1,16,64; with --insert 20)
          --rows N        among how many rows the clients choose                    (1000)
          --insert        insert a parent and three children with generated ids instead, and read them back; plain
                          writes of other clients are measured alone, beside these transactions, and beside the same
                          statements as single requests, in turns
          --join          begin each transaction with its first statement, and commit it with its last
          --writers N     with --insert: how many clients write plainly, 0 to 250   (4)
          --pause MS      how long a client waits before each request of a transaction, as a program does that
                          thinks or calls others, 0 to 10000                        (0; with --insert 100)
          --rival graft=PATH  without --insert: also another build of ours, in turns; PATH is its Graft.Cli.dll
          --seconds S     measured seconds, 0.1 to 600                              (3)
          --rounds N      how many of each, 1 to 99                                 (3)
          --dir PATH      where the data lies, in a directory that is made there and removed
                          (the system's temporary one)
          --json          print JSON instead of text
          --help          print this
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

    internal int Writers { get; private init; } = 4;

    internal TimeSpan Pause => ChosenPause ?? TimeSpan.FromMilliseconds(IsInsert ? 100 : 0);

    internal double Seconds { get; init; } = 3;

    internal int Rounds { get; init; } = 3;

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
            bool isAlone = option is "--json" or "--insert" or "--join";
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
                    : $"Expected an option of ./bench transactions and got '{option}'. The options are listed below.";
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
            "--rounds" when HttpArguments.TryNumber(value, 99, out int rounds) => this with { Rounds = rounds },
            "--rival" when OwnHttpCluster.FindOtherBuild(value) is { } build => this with { OtherBuild = build },
            "--dir" when System.IO.Directory.Exists(value) => this with { Directory = value },
            _ => null,
        };
}
