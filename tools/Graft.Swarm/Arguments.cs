using System.Globalization;

namespace Graft.Swarm;

/// <summary>The parsed and validated command line.</summary>
internal sealed class Arguments
{
    internal const string Usage = """
        usage: ./swarm [-p:PlantedBug=NAME] --layer LAYER --seeds N [--from S]
                       [--seconds SIM] [--jobs J] [--budget SECONDS | --minutes M] [--stop-at-first] [--trace] [--json]
                       [--rot] [--effects | --statements | --write-lock]
               ./swarm --layer node --shrink --from S [--seconds SIM] [--budget SECONDS]
               ./swarm --kill-table [--layer LAYER] [--budget-seeds K]
                       [--budget SECONDS] [--only NAME,...] [--part I/N]
          -p:PlantedBug=NAME build with this planted bug; must be the first argument
          --layer LAYER      the layer to simulate:
                               core     the consensus core on simulated hosts
                               log      the write-ahead log on a simulated disk
                               node     complete nodes and their clients
                               sqlite   complete nodes with a SQLite database
                               program  complete nodes with applications that write their own SQLite file
                               files    replicated directories on a model of the file system
                               disk     complete SQL nodes on small disks, which must keep accepting writes
                               convert  complete SQL nodes that convert a database with statement replication
                               slow     complete nodes on slow and hanging disks, which must keep committing writes
                               rollout  complete nodes that are restarted, wiped and replaced whenever all are ready
                               named    complete SQL nodes that create and drop named databases
                               input    generated SQL on three databases, compared with plain SQLite
          --seeds N          number of seeds to run
          --from S           the first seed (default: 1)
          --seconds SIM      simulated seconds of faults per seed, before recovery (default: 30; core, node, sqlite
                             and program layers)
          --rot              corrupt stored data in some seeds (log layer)
          --effects          use effects replication in every seed, instead of one in four (node layer)
          --statements       never leave statement replication, as if the conversion were blocked (sqlite layer)
          --write-lock       run transactions with the write lock in every seed (sqlite layer)
          --jobs J           number of threads, each running one seed at a time (default: the number of CPUs)
          --budget SECONDS   start no new seeds after this many seconds
          --minutes M        like --budget, in minutes; without --seeds, run seeds until the time is up
          --stop-at-first    stop at the first failing seed
          --trace            print every event (use with a single seed)
          --json             print the summary as one JSON object before the last line
          --shrink           remove faults from a failing seed as long as it still fails (node layer)
          --faults N,...     inject only these of the seed's faults, as numbered by --shrink (node layer)
          --kill-table       check that the simulator finds each planted bug of the layer (mutation testing)
          --budget-seeds K   with --kill-table: the maximum number of seeds per planted bug
          --only NAME,...    with --kill-table: check only these planted bugs
          --part I/N         with --kill-table: divide the planted bugs into N parts, and check only part I
        """;

    private const string LayerNames =
        "core, log, node, sqlite, program, files, disk, convert, slow, rollout, named or input";

    // Every fourth seed uses the replication mode that the layer's users don't get by default.
    private const int OtherModeEach = 4;

    internal bool IsKillTable { get; private set; }

    /// <summary>Whether to simulate the write-ahead log instead of the consensus core.</summary>
    internal bool IsLog { get; private set; }

    /// <summary>Whether to simulate complete nodes instead of the consensus core.</summary>
    internal bool IsNode { get; private set; }

    /// <summary>Whether to simulate complete nodes with a SQLite database.</summary>
    internal bool IsSqlite { get; private set; }

    /// <summary>Whether to simulate complete nodes with unmodified applications.</summary>
    internal bool IsProgram { get; private set; }

    /// <summary>Whether to simulate replicated directories.</summary>
    internal bool IsFiles { get; private set; }

    /// <summary>Whether to simulate SQL nodes on disks of a fixed capacity.</summary>
    internal bool IsDisk { get; private set; }

    /// <summary>Whether to simulate the conversion of an old database.</summary>
    internal bool IsConvert { get; private set; }

    /// <summary>Whether to simulate named databases.</summary>
    internal bool IsNamed { get; private set; }

    /// <summary>Whether to simulate nodes on slow disks.</summary>
    internal bool IsSlow { get; private set; }

    /// <summary>Whether to simulate an unattended operator.</summary>
    internal bool IsRollout { get; private set; }

    /// <summary>Whether to run generated SQL inputs and compare the results with plain SQLite.</summary>
    internal bool IsInput { get; private set; }

    /// <summary>Whether some seeds of the log layer corrupt stored data.</summary>
    internal bool AllowsRot { get; private set; }

    /// <summary>Whether every seed uses effects replication.</summary>
    internal bool ForcesEffects { get; private set; }

    /// <summary>Whether every seed uses statement replication.</summary>
    internal bool ForcesStatements { get; private set; }

    /// <summary>Whether every seed runs interactive transactions with the write lock.</summary>
    internal bool ForcesWriteLock { get; private set; }

    /// <summary>The options that a replay of a seed needs in order to get the same workload.</summary>
    internal string[] WorkloadOptions =>
        ForcesWriteLock ? ["--write-lock"]
        : ForcesEffects ? ["--effects"]
        : ForcesStatements ? ["--statements"]
        : [];

    internal ulong From { get; private set; } = 1;

    internal int Seeds { get; private set; }

    internal int Seconds { get; private set; } = 30;

    internal int Jobs { get; private set; } = Environment.ProcessorCount;

    internal double Budget { get; private set; } = double.PositiveInfinity;

    internal bool StopsAtFirst { get; private set; }

    internal bool IsTracing { get; private set; }

    internal bool IsJson { get; private set; }

    /// <summary>
    /// The maximum number of seeds in which a planted bug must be found; null to run seeds until time runs out.
    /// </summary>
    internal int? BudgetSeeds { get; private set; }

    internal string? Only { get; private set; }

    /// <summary>Which part of the planted bugs to check, counted from 1, and the number of parts.</summary>
    internal (int Number, int Count) Part { get; private set; } = (1, 1);

    /// <summary>Whether to search for a smaller set of faults that still fails the seed.</summary>
    internal bool IsShrinking { get; private set; }

    /// <summary>The numbers of the faults to inject in a node-layer seed; null for all.</summary>
    internal IReadOnlySet<int>? Faults { get; private set; }

    /// <summary>Returns whether a seed uses effects replication.</summary>
    internal bool UsesEffects(ulong seed) => ForcesEffects || (IsNode ? seed % OtherModeEach == 1 : !ForcesStatements);

    /// <summary>Returns whether <c>--part</c> selects the planted bug at this index.</summary>
    internal bool IsInPart(int index) => index % Part.Count == Part.Number - 1;

    /// <returns>
    /// The arguments, or null if they are invalid, in which case <c>problem</c> is the error message.
    /// </returns>
    internal static Arguments? Parse(ReadOnlySpan<string> words, out string? problem)
    {
        var arguments = new Arguments();
        string? layer = null;
        problem = null;
        for (int i = 0; i < words.Length && problem is null; i++)
        {
            string word = words[i];
            string? value = i + 1 < words.Length ? words[i + 1] : null;
            switch (word)
            {
                case "--layer":
                    layer = value;
                    problem = value is not null ? null : $"--layer requires a value: {LayerNames}.";
                    arguments.IsLog = value == "log";
                    arguments.IsNode = value == "node";
                    arguments.IsSqlite = value == "sqlite";
                    arguments.IsProgram = value == "program";
                    arguments.IsFiles = value == "files";
                    arguments.IsDisk = value == "disk";
                    arguments.IsConvert = value == "convert";
                    arguments.IsSlow = value == "slow";
                    arguments.IsRollout = value == "rollout";
                    arguments.IsNamed = value == "named";
                    arguments.IsInput = value == "input";
                    i++;
                    break;
                case "--seeds":
                    arguments.Seeds = (int)Number(word, value, 1, int.MaxValue, ref problem);
                    i++;
                    break;
                case "--from":
                    arguments.From = Number(word, value, 0, ulong.MaxValue / 2, ref problem);
                    i++;
                    break;
                case "--seconds":
                    arguments.Seconds = (int)Number(word, value, 1, 1_000_000, ref problem);
                    i++;
                    break;
                case "--jobs":
                    arguments.Jobs = (int)Number(word, value, 1, 1024, ref problem);
                    i++;
                    break;
                case "--budget":
                    arguments.Budget = Number(word, value, 1, 10_000_000, ref problem);
                    i++;
                    break;
                case "--minutes":
                    arguments.Budget = 60 * Number(word, value, 1, 100_000, ref problem);
                    i++;
                    break;
                case "--budget-seeds":
                    arguments.BudgetSeeds = (int)Number(word, value, 1, int.MaxValue, ref problem);
                    i++;
                    break;
                case "--only":
                    arguments.Only = value;
                    problem = value is null
                        ? "--only requires the name of a planted bug. The names are in the Planted*.cs files under src."
                        : null;
                    i++;
                    break;
                case "--part":
                    arguments.Part = Fraction(value, ref problem);
                    i++;
                    break;
                case "--faults":
                    arguments.Faults = Numbers(word, value, ref problem);
                    i++;
                    break;
                case "--shrink":
                    arguments.IsShrinking = true;
                    break;
                case "--kill-table":
                    arguments.IsKillTable = true;
                    break;
                case "--effects":
                    arguments.ForcesEffects = true;
                    break;
                case "--statements":
                    arguments.ForcesStatements = true;
                    break;
                case "--write-lock":
                    arguments.ForcesEffects = true;
                    arguments.ForcesWriteLock = true;
                    break;
                case "--rot":
                    arguments.AllowsRot = true;
                    break;
                case "--stop-at-first":
                    arguments.StopsAtFirst = true;
                    break;
                case "--trace":
                    arguments.IsTracing = true;
                    break;
                case "--json":
                    arguments.IsJson = true;
                    break;
                case ['-', 'p', ':', ..]:
                    problem =
                        $"'{word}' is passed to the build, so it must be the first argument: "
                        + $"./swarm {word} --layer core ...";
                    break;
                default:
                    problem = $"Unknown argument '{word}'. The options are listed below.";
                    break;
            }
        }

        arguments.Seeds =
            arguments.Seeds == 0 && !double.IsPositiveInfinity(arguments.Budget) ? int.MaxValue : arguments.Seeds;
        problem ??= arguments.FindContradiction(layer);
        return problem is null ? arguments : null;
    }

    private string? FindContradiction(string? layer)
    {
        if (ForcesWriteLock && layer != "sqlite")
        {
            return "--write-lock requires --layer sqlite.";
        }

        if (ForcesEffects && layer is not ("node" or "sqlite"))
        {
            return "--effects requires --layer node or sqlite.";
        }

        if (ForcesStatements && layer != "sqlite")
        {
            return "--statements requires --layer sqlite.";
        }

        if (ForcesStatements && ForcesEffects)
        {
            return "--statements can't be combined with --effects or --write-lock.";
        }

        if (IsKillTable)
        {
            return
                layer
                    is null
                        or "core"
                        or "log"
                        or "node"
                        or "sqlite"
                        or "program"
                        or "files"
                        or "disk"
                        or "slow"
                        or "rollout"
                        or "named"
                ? null
                : "With --kill-table, --layer must be core, log, node, sqlite, program, files, disk, slow, rollout "
                    + $"or named, but was '{layer}'.";
        }

        if ((IsShrinking || Faults is not null) && layer != "node")
        {
            return "--shrink and --faults require --layer node, but "
                + $"{(layer is null ? "no layer" : $"the layer '{layer}'")} was given.";
        }

        return layer switch
        {
            null => $"--layer is required. Choose {LayerNames}.",
            not (
                "core"
                or "log"
                or "node"
                or "sqlite"
                or "program"
                or "files"
                or "disk"
                or "slow"
                or "rollout"
                or "named"
                or "convert"
                or "input"
            ) => $"--layer must be {LayerNames}, but was '{layer}'.",
            _ => Seeds == 0 && !IsShrinking
                ? "Specify a number of seeds, such as --seeds 100, or a duration, such as --minutes 10."
                : null,
        };
    }

    private static (int Number, int Count) Fraction(string? value, ref string? problem)
    {
        string[] numbers = value?.Split('/', 2) ?? [];
        ulong count = Number("N in --part I/N", numbers.ElementAtOrDefault(1), 1, 1000, ref problem);
        return problem is null
            ? ((int)Number("I in --part I/N", numbers[0], 1, count, ref problem), (int)count)
            : default;
    }

    private static HashSet<int>? Numbers(string word, string? value, ref string? problem)
    {
        HashSet<int> numbers = [];
        foreach (string each in value?.Split(',') ?? [])
        {
            if (!int.TryParse(each, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                numbers.Clear();
                break;
            }

            numbers.Add(number);
        }

        problem =
            numbers.Count == 0
                ? $"{word} must be a comma-separated list of fault numbers, as printed by --shrink, but was "
                    + $"{(value is null ? "missing" : $"'{value}'")}."
                : problem;
        return numbers;
    }

    private static ulong Number(string word, string? value, ulong low, ulong high, ref string? problem)
    {
        if (
            ulong.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
            && number >= low
            && number <= high
        )
        {
            return number;
        }

        problem =
            $"{word} must be an integer from {low} to {high}, but was {(value is null ? "missing" : $"'{value}'")}.";
        return low;
    }
}
