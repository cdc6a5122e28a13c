using System.Globalization;

namespace Graft.Chaos;

/// <summary>The parsed and validated command line.</summary>
internal sealed record ChaosOptions
{
    internal const string Usage = """
        usage: ./chaos [--layer run|start] [--minutes M] [--seed N] [--network namespaces|loopback] [--keep DIRECTORY]
                       [--released COMMIT] [--only TEXT]
               ./chaos --gigabytes N [--rows N] [--seed N] [--network namespaces|loopback] [--keep DIRECTORY]
               ./chaos --judge FILE
          Starts three machines as real processes, breaks them, and judges what clients have seen.
          --layer run        an unchanged program with a SQLite file, under graft run
          --layer start      the database of graft start, over HTTP, libSQL's protocol and ADO.NET
                             Unless given, one after the other, each for half of the time
          --minutes M        for how long faults are made; 1 unless given
          --seed N           which faults; 1 unless given. Times are real, so the same seed doesn't give the same run
          --network KIND     namespaces: each machine has a network of its own, which can be cut; it needs root.
                             loopback: all on 127.0.0.1. Unless given, the first that works
          --keep DIRECTORY   where logs, data and histories are kept. Unless given, they are kept only after a failure
          --released COMMIT  with --layer start: builds that commit, begins with its nodes, and takes them to today's
                             version one by one, and back. The run lasts until the last one is there
          --only TEXT        only faults with this text in their names, such as 'disk lost'
          --gigabytes N      measures a database of that size beside one with a tenth of it. Fails if something grows
                             faster than the data. Each of four nodes needs six times the size on the disk
          --rows N           with --gigabytes: how many rows the table has; a million for each gigabyte unless given.
                             There is one client for each 10,000 rows
          --judge FILE       judges a history.jsonl of --layer start again, and does nothing else
        """;

    private static readonly string[] Layers = ["run", "start"];

    internal string Layer { get; private init; } = "";

    /// <summary>The requested runs, in order.</summary>
    internal IReadOnlyList<ChaosOptions> Runs =>
        Layer.Length > 0
            ? [this]
            :
            [
                .. Layers.Select(layer =>
                    this with
                    {
                        Layer = layer,
                        Minutes = Minutes / 2,
                        Keep = Keep is null ? null : Path.Join(Keep, layer),
                    }
                ),
            ];

    internal double Minutes { get; private init; } = 1;

    internal ulong Seed { get; private init; } = 1;

    /// <summary>Whether to use network namespaces; null to use them if available.</summary>
    internal bool? HasNamespaces { get; private init; }

    internal string? Keep { get; private init; }

    /// <summary>The commit of the release that the nodes run at first.</summary>
    internal string? Released { get; private init; }

    /// <summary>Restricts faults to those whose names contain this string.</summary>
    internal string Only { get; private init; } = "";

    /// <summary>The size of the database to measure; null for no measurement.</summary>
    internal DatabaseSize? Size { get; private init; }

    /// <summary>The path of a history file to check.</summary>
    internal string? Judged { get; private init; }

    /// <summary>The command line that repeats this run.</summary>
    internal string Command =>
        (
            Size is { } size
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"./chaos --gigabytes {size.Gigabytes} --rows {size.Rows}"
                )
                : string.Create(CultureInfo.InvariantCulture, $"./chaos --layer {Layer} --minutes {Minutes}")
        )
        + string.Create(CultureInfo.InvariantCulture, $" --seed {Seed}")
        + (Released is null ? "" : $" --released {Released}")
        + (Only.Length == 0 ? "" : $" --only '{Only}'")
        + (HasNamespaces is { } has ? $" --network {(has ? "namespaces" : "loopback")}" : "");

    private double? Gigabytes { get; init; }

    private int? Rows { get; init; }

    /// <exception cref="FormatException">The arguments are invalid.</exception>
    internal static ChaosOptions Parse(string[] arguments)
    {
        var options = new ChaosOptions();
        for (int place = 0; place < arguments.Length; place += 2)
        {
            string name = arguments[place];
            string value =
                place + 1 < arguments.Length && arguments[place + 1].Length > 0
                    ? arguments[place + 1]
                    : throw new FormatException($"{name} needs a value.");
            options = name switch
            {
                "--layer" when value is "run" or "start" => options with { Layer = value },
                "--minutes" when IsPositive(value, out double minutes) => options with { Minutes = minutes },
                "--seed" when ulong.TryParse(value, CultureInfo.InvariantCulture, out ulong seed) => options with
                {
                    Seed = seed,
                },
                "--network" when value is "namespaces" or "loopback" => options with
                {
                    HasNamespaces = value == "namespaces",
                },
                "--gigabytes" when IsPositive(value, out double size) => options with { Gigabytes = size },
                "--rows" when int.TryParse(value, CultureInfo.InvariantCulture, out int rows) => options with
                {
                    Rows = rows,
                },
                "--judge" => options with { Judged = value },
                "--released" when value.All(char.IsAsciiLetterOrDigit) => options with { Released = value },
                "--only" => options with { Only = value },
                "--keep" => options with { Keep = Path.GetFullPath(value) },
                "--layer" or "--minutes" or "--seed" or "--network" or "--released" or "--gigabytes" or "--rows" =>
                    throw new FormatException($"{name} can't be '{value}'."),
                _ => throw new FormatException($"There is no option {name}."),
            };
        }

        if (options.Released is not null && options.Layer != "start")
        {
            throw new FormatException("--released needs --layer start.");
        }

        if (options.Gigabytes is not null && options.Layer.Length > 0)
        {
            throw new FormatException("--gigabytes and --layer exclude each other.");
        }

        if (options.Rows is not null && options.Gigabytes is null)
        {
            throw new FormatException("--rows needs --gigabytes.");
        }

        return options.Gigabytes is { } gigabytes
            ? options with
            {
                Size = DatabaseSize.Of(gigabytes, options.Rows),
            }
            : options;
    }

    // Don't allow thousands separators, or 0,5 would parse as 5.
    private static bool IsPositive(string text, out double number) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out number)
        && number > 0
        && double.IsFinite(number);
}
