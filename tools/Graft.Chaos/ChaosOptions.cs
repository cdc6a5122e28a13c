using System.Globalization;

namespace Graft.Chaos;

/// <summary>The parsed and validated command line.</summary>
internal sealed record ChaosOptions
{
    internal const string Usage = """
        usage: ./chaos [--layer run|start] [--minutes M] [--seed N] [--network namespaces|loopback] [--keep DIRECTORY]
                       [--released COMMIT] [--replication statements] [--only TEXT] [--disk MIB]
               ./chaos --gigabytes N [--rows N] [--seed N] [--network namespaces|loopback] [--keep DIRECTORY]
               ./chaos --judge FILE
          Starts three machines as real processes, injects faults, and checks the history that the clients observed.
          --layer run        test an unmodified application with a SQLite file, under graft run
          --layer start      test the database of graft start, over HTTP, the libSQL protocol and ADO.NET
                             By default, both layers run in sequence, each for half of the time
          --minutes M        how long to inject faults (default: 1)
          --seed N           seed for choosing faults (default: 1). Timing is real, so runs with the same seed differ
          --network KIND     namespaces: each machine has its own network, which can be partitioned; requires root.
                             loopback: all machines use 127.0.0.1. The default is namespaces if available
          --keep DIRECTORY   where to keep logs, data and histories. By default, they are kept only after a failure
          --released COMMIT  with --layer start: build that commit, start its nodes, and upgrade and downgrade them one
                             at a time. The run lasts until the last node runs the current version
          --replication statements
                             with --released: start with statement replication, which the upgraded nodes convert
          --only TEXT        inject only faults whose names contain this text, such as 'disk lost'
          --disk MIB         with --layer start: give each node a disk of this size (at least 300) and 1 GiB of memory,
                             and add requests that strain both. Requires namespaces. --only defaults to 'killed'
          -p:PlantedBug=NAME build with this planted bug; must be the first argument
          --gigabytes N      compare a database of this size with one a tenth as large. Fails if a measurement grows
                             faster than the data. Each of four nodes needs six times this size in disk space
          --rows N           with --gigabytes: number of rows in the table (default: a million per gigabyte).
                             The test runs one client per 10,000 rows
          --judge FILE       only check a saved history.jsonl from --layer start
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

    /// <summary>Whether the released nodes create a database that replicates statements.</summary>
    internal bool StartsWithStatements { get; private init; }

    /// <summary>Restricts faults to those whose names contain this string.</summary>
    internal string Only { get; private init; } = "";

    /// <summary>The size of each node's disk in MiB; null for no limits on disk and memory.</summary>
    internal int? DiskMegabytes { get; private init; }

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
        + (StartsWithStatements ? " --replication statements" : "")
        + (DiskMegabytes is null ? "" : $" --disk {DiskMegabytes}")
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
                    : throw new FormatException($"{name} requires a value.");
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
                "--disk"
                    when int.TryParse(value, CultureInfo.InvariantCulture, out int disk)
                        && disk is >= 300 and <= 1 << 20 => options with
                {
                    DiskMegabytes = disk,
                },
                "--judge" => options with { Judged = value },
                "--released" when value.All(char.IsAsciiLetterOrDigit) => options with { Released = value },
                "--replication" when value is "statements" => options with { StartsWithStatements = true },
                "--only" => options with { Only = value },
                "--keep" => options with { Keep = Path.GetFullPath(value) },
                "--layer"
                or "--minutes"
                or "--seed"
                or "--disk"
                or "--network"
                or "--released"
                or "--replication"
                or "--gigabytes"
                or "--rows" => throw new FormatException($"Invalid value '{value}' for {name}."),
                _ => throw new FormatException($"Unknown option '{name}'."),
            };
        }

        if (options.Released is not null && options.Layer != "start")
        {
            throw new FormatException("--released requires --layer start.");
        }

        if (options.StartsWithStatements && options.Released is null)
        {
            throw new FormatException("--replication requires --released.");
        }

        if (options.DiskMegabytes is not null)
        {
            options = options is { Layer: "start", Released: null, HasNamespaces: not false }
                ? options with
                {
                    HasNamespaces = true,
                    Only = options.Only.Length > 0 ? options.Only : "killed",
                }
                : throw new FormatException("--disk requires --layer start and namespaces, and excludes --released.");
        }

        if (options.Gigabytes is not null && options.Layer.Length > 0)
        {
            throw new FormatException("--gigabytes and --layer are mutually exclusive.");
        }

        if (options.Rows is not null && options.Gigabytes is null)
        {
            throw new FormatException("--rows requires --gigabytes.");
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
