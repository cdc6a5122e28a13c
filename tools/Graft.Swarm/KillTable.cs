using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Graft.Swarm;

/// <summary>
/// Mutation testing for the simulator: random seeds must find every planted bug of a layer within a budget.
/// </summary>
/// <remarks>
/// A single build, separate from the source tree's, contains all bugs and enables the one named in the runtime
/// configuration (eng/PlantedBug.targets). Each row runs in its own process, which stops at the first failing seed.
/// This shows that a simulator which reports no failures is able to find them.
/// </remarks>
internal sealed partial class KillTable
{
    private readonly Arguments _arguments;
    private readonly string _root;
    private readonly string _artifacts;

    private KillTable(Arguments arguments, string root)
    {
        _arguments = arguments;
        _root = root;
        _artifacts = Path.Combine(root, "artifacts", "kill-table");
    }

    internal static int Run(Arguments arguments)
    {
        string? root = FindRoot();
        if (root is null)
        {
            Console.Error.WriteLine(
                $"--kill-table must build from source, but {AppContext.BaseDirectory} isn't inside a source tree "
                    + "(no parent directory contains Graft.slnx). Run ./swarm from a clone."
            );
            return 2;
        }

        string[] lists = Lists(arguments);
        Bug[] bugs =
        [
            .. lists
                .SelectMany(list => ReadBugs(root, list))
                .Where(bug => bug.NeedsSlowDisks == arguments.IsSlow && bug.NeedsDatabases == arguments.IsNamed)
                .Where(bug => bug.NeedsFiniteDisk == arguments.IsDisk && bug.NeedsRollout == arguments.IsRollout),
        ];
        if (arguments.Only is { } only)
        {
            string[] wanted = only.Split(',');
            string? unknown = Array.Find(wanted, name => !Array.Exists(bugs, bug => bug.Name == name));
            if (unknown is not null)
            {
                Console.Error.WriteLine(
                    $"Unknown planted bug '{unknown}' in --only. This layer's bugs are listed in "
                        + $"{string.Join(", ", lists)}."
                );
                return 2;
            }

            bugs = [.. bugs.Where(bug => wanted.Contains(bug.Name, StringComparer.Ordinal))];
        }

        return new KillTable(arguments, root).Try([.. bugs.Where((_, index) => arguments.IsInPart(index))]);
    }

    private int Try(Bug[] bugs)
    {
        Console.Error.WriteLine("building with all planted bugs");
        return Build() ? HuntAll(bugs) : 2;
    }

    private int HuntAll(Bug[] bugs)
    {
        // Some rows take a second and others their whole budget, so one row per processor keeps all processors busy.
        int hunters = Math.Min(_arguments.Jobs, bugs.Length);
        var rows = new (string Text, bool IsFound)?[bugs.Length];
        int next = -1;
        int printed = 0;
        Console.WriteLine("| planted bug | reference | seeds | seconds | found by |");
        Console.WriteLine("| --- | --- | ---: | ---: | --- |");

        void hunt()
        {
            for (int i = Interlocked.Increment(ref next); i < bugs.Length; i = Interlocked.Increment(ref next))
            {
                (string Text, bool IsFound) row = Hunt(bugs[i], _arguments.Jobs / hunters);
                lock (rows)
                {
                    rows[i] = row;
                    Console.Error.WriteLine(
                        $"{rows.Count(static each => each is not null)}/{bugs.Length} {bugs[i].Name}: "
                            + $"{(row.IsFound ? "found" : "not found")}"
                    );
                    for (; printed < rows.Length && rows[printed] is { } first; printed++)
                    {
                        Console.WriteLine(first.Text);
                    }
                }
            }
        }

        Thread[] threads = [.. Enumerable.Range(0, hunters).Select(_ => new Thread(hunt) { IsBackground = true })];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());

        int found = rows.Count(static row => row!.Value.IsFound);
        Console.WriteLine();
        Console.WriteLine($"planted {bugs.Length}, found {found}, survived {bugs.Length - found}");
        return found < bugs.Length ? 1 : 0;
    }

    private string Program => Path.Combine(_artifacts, "bin", "Graft.Swarm", "release", "Graft.Swarm");

    private bool Build()
    {
        using Process build = Start(
            "build",
            "build",
            Path.Combine(_root, "tools", "Graft.Swarm"),
            "--configuration",
            "Release",
            "--artifacts-path",
            _artifacts,
            "--verbosity",
            "quiet",
            "-p:PlantedBug=any",
            "-p:RunAnalyzers=false",
            "-p:EnableSourceLink=false",
            "-p:EnforceCodeStyleInBuild=false",
            "-p:GenerateDocumentationFile=false"
        );
        string output = build.StandardOutput.ReadToEnd();
        build.WaitForExit();
        if (build.ExitCode != 0)
        {
            Console.Error.WriteLine(output);
        }

        return build.ExitCode == 0;
    }

    private (string Row, bool IsFound) Hunt(Bug bug, int jobs)
    {
        string configuration = Path.Combine(_artifacts, $"{bug.Project}.{bug.Name}.json");
        File.WriteAllText(configuration, Plant(File.ReadAllText($"{Program}.runtimeconfig.json"), bug));

        // Time budgets depend on the machine. With a seed budget, omit the default time budget so that results are the
        // same everywhere.
        string[] budget =
            !double.IsInfinity(_arguments.Budget) ? ["--budget", Text(_arguments.Budget)]
            : _arguments.BudgetSeeds is null ? ["--budget", "60"]
            : [];
        using Process hunt = Start(
            bug.Name,
            [
                "exec",
                "--runtimeconfig",
                configuration,
                $"{Program}.dll",
                .. World(bug),
                "--seeds",
                Text(_arguments.BudgetSeeds ?? 2000),
                "--from",
                Text(_arguments.From),
                "--jobs",
                Text(jobs),
                .. budget,
                "--stop-at-first",
                "--json",
            ]
        );
        string output = hunt.StandardOutput.ReadToEnd();
        hunt.WaitForExit();
        string? summary = output.Split('\n').LastOrDefault(line => line.StartsWith('{'));
        if (hunt.ExitCode is not (0 or 1) || summary is null)
        {
            return ($"| {bug.Name} | {bug.Exhibit} | - | - | **the run crashed with status {hunt.ExitCode}** |", false);
        }

        using var json = JsonDocument.Parse(summary);
        string seconds = json
            .RootElement.GetProperty("seconds")
            .GetDouble()
            .ToString("0.0", CultureInfo.InvariantCulture);
        JsonElement[] failures = [.. json.RootElement.GetProperty("failures").EnumerateArray()];
        bool isFound = failures.Length > 0;

        // All lower seeds started earlier and have finished, so the lowest failing seed doesn't depend on the thread
        // count.
        JsonElement first = isFound
            ? failures.MinBy(static failure => failure.GetProperty("seed").GetUInt64())
            : default;
        string seeds = isFound
            ? Text(first.GetProperty("seed").GetUInt64() - _arguments.From + 1)
            : json.RootElement.GetProperty("seeds").GetRawText();
        if (isFound && first.GetProperty("seed").GetRawText() is var seed && !PassesWithout(bug, seed))
        {
            return ($"| {bug.Name} | {bug.Exhibit} | - | - | **seed {seed} fails without the bug too** |", false);
        }

        string verdict = isFound
            ? $"{Shorten(first.GetProperty("failure").GetString()!)} (seed {first.GetProperty("seed").GetRawText()})"
            : "**survived**";
        return ($"| {bug.Name} | {bug.Exhibit} | {seeds} | {seconds} | {verdict} |", isFound);
    }

    // Otherwise a seed that fails for an unrelated reason would count as a detection of every bug that survives until
    // that seed.
    private bool PassesWithout(Bug bug, string seed)
    {
        using Process run = Start(
            $"without {bug.Name}",
            [$"{Program}.dll", .. World(bug), "--seeds", "1", "--from", seed]
        );
        run.StandardOutput.ReadToEnd();
        run.WaitForExit();
        return run.ExitCode == 0;
    }

    // The arguments that determine a seed's behavior.
    private string[] World(Bug bug)
    {
        string[] rot = _arguments.AllowsRot ? ["--rot"] : [];
        string layer =
            _arguments.IsLog ? "log"
            : _arguments.IsNode ? "node"
            : _arguments.IsSqlite ? "sqlite"
            : _arguments.IsProgram ? "program"
            : _arguments.IsFiles ? "files"
            : _arguments.IsDisk ? "disk"
            : _arguments.IsSlow ? "slow"
            : _arguments.IsRollout ? "rollout"
            : _arguments.IsNamed ? "named"
            : "core";
        string[] workload =
            _arguments.WorkloadOptions is [] && bug.NeedsStatements ? ["--statements"] : _arguments.WorkloadOptions;
        return [.. rot, .. workload, "--layer", layer, "--seconds", Text(_arguments.Seconds)];
    }

    /// <summary>
    /// Returns a runtime configuration that enables a bug. The setting names the project, because two projects may use
    /// the same bug name.
    /// </summary>
    internal static string Plant(string configuration, Bug bug)
    {
        JsonNode root = JsonNode.Parse(configuration)!;
        JsonNode options = root["runtimeOptions"]!;
        JsonNode properties = options["configProperties"] ??= new JsonObject();
        properties[$"{bug.Project}.PlantedBug"] = bug.Name;
        return root.ToJsonString();
    }

    // Keep the violated rule but drop the values, which differ between seeds and are printed by the replay.
    internal static string Shorten(string failure)
    {
        string line = failure.Split('\n')[0];
        const string Broken = "invariant violated: ";
        int values = line.StartsWith(Broken, StringComparison.Ordinal)
            ? line.IndexOf(": ", Broken.Length, StringComparison.Ordinal)
            : -1;
        values = values > 0 ? values : line.IndexOf(" (", StringComparison.Ordinal);
        line = values > 0 ? line[..values] : line;
        return line.Replace("|", "\\|", StringComparison.Ordinal);
    }

    // Several processes run at once, so prefix their progress output with a name.
    private static Process Start(string name, params ReadOnlySpan<string> arguments)
    {
        var start = new ProcessStartInfo("dotnet")
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        Process started = Process.Start(start) ?? throw new InvalidOperationException("Failed to start dotnet.");
        started.ErrorDataReceived += (_, received) =>
            Console.Error.Write(received.Data is { } line ? $"{name}: {line}{Environment.NewLine}" : "");
        started.BeginErrorReadLine();
        return started;
    }

    private static string[] Lists(Arguments arguments) =>
        arguments.IsLog ? ["src/library/Graft.Storage/Planted.cs"]
        : arguments.IsNode
            ?
            [
                "src/library/Graft/Planted.cs",
                "src/library/Graft.Network/Planted.cs",
                "src/library/Graft.Client/Planted.cs",
                "src/library/Graft.Storage/Planted.Snapshots.cs",
            ]
        : arguments.IsDisk || arguments.IsRollout ? ["src/library/Graft/Planted.cs"]
        : arguments.IsSqlite || arguments.IsNamed ? ["src/server/Graft.Sqlite/Planted.cs"]
        : arguments.IsProgram ? ["src/run/Graft.Run.Supervisor/Planted.cs"]
        : arguments.IsFiles ? ["src/run/Graft.Run.Files/Planted.cs", "src/run/Graft.Run.Supervisor/Planted.Files.cs"]
        : ["src/library/Graft.Consensus/Planted.cs"];

    private static string Text(IFormattable value) => value.ToString(null, CultureInfo.InvariantCulture);

    private static string? FindRoot()
    {
        DirectoryInfo? directory = new(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "Graft.slnx")))
        {
            directory = directory.Parent;
        }

        return directory?.FullName;
    }

    private static Bug[] ReadBugs(string root, string list) =>
        [
            .. from line in File.ReadLines(Path.Combine(root, list))
            let match = Declaration().Match(line)
            where match.Success
            select new Bug(list.Split('/')[2], match.Groups["name"].Value, match.Groups["exhibit"].Value.Trim()),
        ];

    [GeneratedRegex(
        """const bool (?<name>\w+) = Id == nameof\(\w+\);\s*(//\s*(?<exhibit>.*))?""",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Declaration();

    /// <summary>One entry in a project's list of planted bugs.</summary>
    internal readonly record struct Bug(string Project, string Name, string Exhibit)
    {
        internal bool NeedsStatements => Exhibit.EndsWith(", statements", StringComparison.Ordinal);

        internal bool NeedsSlowDisks => Exhibit == "slow disks";

        internal bool NeedsDatabases => Exhibit == "databases.md";

        internal bool NeedsFiniteDisk => Exhibit == "disk-space.md";

        internal bool NeedsRollout =>
            Exhibit
                is "node.md, R12"
                    or "node.md, R13"
                    or "node.md, R15"
                    or "node.md, R17"
                    or "node.md, V4"
                    or "node.md, V5";
    }
}
