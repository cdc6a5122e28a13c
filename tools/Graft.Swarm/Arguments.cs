using System.Globalization;

namespace Graft.Swarm;

/// <summary>The parsed and validated command line.</summary>
internal sealed class Arguments
{
    internal const string Usage = """
        usage: ./swarm [-p:PlantedBug=NAME] --layer core|log|node|sqlite|program|input --seeds N [--from S] [--rot] [--seconds SIM] [--jobs J] [--budget SECONDS | --minutes M] [--stop-at-first] [--trace] [--json]
               ./swarm --layer node --shrink --from S [--seconds SIM] [--budget SECONDS]
               ./swarm --kill-table [--layer core|log|node|sqlite|program] [--budget-seeds K] [--budget SECONDS] [--only NAME,...]
          -p:PlantedBug=NAME build with this bug planted; goes to the build, so it has to come first
          --layer LAYER      which layer to simulate: the consensus core on simulated hosts, the write-ahead log on a simulated disk, whole nodes and their clients, such nodes with a database, or with programs that write their own SQLite file, or SQL of all kinds on three databases and plain SQLite
          --seeds N          how many seeds to run
          --from S           the first seed; 1 unless given
          --seconds SIM      simulated seconds of faults per seed, before the healing; 30 unless given (core, node, sqlite, program)
          --rot              let some seeds damage the medium (log)
          --jobs J           threads, one seed at a time on each; the number of processors unless given
          --budget SECONDS   start no further seed after this many seconds
          --minutes M        the same in minutes; without --seeds, as many seeds as there's time for
          --stop-at-first    stop at the first seed that fails
          --trace            print every event of every seed (for one seed at a time)
          --json             print the summary as one JSON object before the last line
          --shrink           leave faults out of a seed that fails, as long as it does (node)
          --faults N,...     only these of the faults that a seed draws, as --shrink prints them (node)
          --kill-table       build the layer with each planted bug, and see that the simulator finds it
          --only NAME,...    only these planted bugs
        """;

    internal bool IsKillTable { get; private set; }

    /// <summary>Whether to simulate the write-ahead log instead of the consensus core.</summary>
    internal bool IsLog { get; private set; }

    /// <summary>Whether to simulate complete nodes instead of the consensus core.</summary>
    internal bool IsNode { get; private set; }

    /// <summary>Whether to simulate complete nodes with a SQLite database.</summary>
    internal bool IsSqlite { get; private set; }

    /// <summary>Whether to simulate complete nodes with unmodified applications.</summary>
    internal bool IsProgram { get; private set; }

    /// <summary>Whether to run generated SQL inputs and compare the results with plain SQLite.</summary>
    internal bool IsInput { get; private set; }

    /// <summary>Whether some seeds of the log layer corrupt stored data.</summary>
    internal bool AllowsRot { get; private set; }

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

    /// <summary>Whether to search for a smaller set of faults that still fails the seed.</summary>
    internal bool IsShrinking { get; private set; }

    /// <summary>The numbers of the faults to inject in a node-layer seed; null for all.</summary>
    internal IReadOnlySet<int>? Faults { get; private set; }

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
                    problem = value is not null
                        ? null
                        : "--layer expects 'core', 'log', 'node', 'sqlite', 'program' or 'input', and nothing came. Write --layer core.";
                    arguments.IsLog = value == "log";
                    arguments.IsNode = value == "node";
                    arguments.IsSqlite = value == "sqlite";
                    arguments.IsProgram = value == "program";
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
                        ? "--only expects the name of a planted bug, and nothing came. The names are in the files Planted*.cs below src."
                        : null;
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
                        $"'{word}' goes to the build and has to come first, before all other arguments. Write ./swarm {word} --layer core ...";
                    break;
                default:
                    problem = $"No such argument: '{word}'. Leave it out, or see the list below.";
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
        if (IsKillTable)
        {
            return layer is null or "core" or "log" or "node" or "sqlite" or "program"
                ? null
                : $"--kill-table expects the layer 'core', 'log', 'node', 'sqlite' or 'program', and '{layer}' came. Write --layer core.";
        }

        if ((IsShrinking || Faults is not null) && layer != "node")
        {
            return $"--shrink and --faults are for whole nodes, and {(layer is null ? "no layer" : $"the layer '{layer}'")} came. Write --layer node.";
        }

        return layer switch
        {
            null =>
                "--layer is missing. Write --layer core, --layer log, --layer node, --layer sqlite, --layer program or --layer input.",
            not ("core" or "log" or "node" or "sqlite" or "program" or "input") =>
                "--layer expects 'core', 'log', 'node', 'sqlite', 'program' or 'input', and "
                    + $"'{layer}' came. Write --layer core.",
            _ => Seeds == 0 && !IsShrinking
                ? "--seeds is missing. Say how many seeds to run, for example --seeds 100, or for how long: --minutes 10."
                : null,
        };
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
                ? $"{word} expects numbers of faults, parted by commas, and {(value is null ? "nothing" : $"'{value}'")} came. --shrink prints them."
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
            $"{word} expects a whole number from {low} to {high}, and {(value is null ? "nothing" : $"'{value}'")} came. Give one.";
        return low;
    }
}
