using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The shell's dot-commands: their names, queries and settings.</summary>
internal static class DotCommands
{
    internal const string Help = """
        .tables [PATTERN]     list tables and views
        .schema [TABLE]       show CREATE statements
        .indexes [TABLE]      list indexes
        .explain SQL          show the query plan
        .plan on|off          show the query plan before each query's results
        .read FILE            run statements from a file
        .output [FILE]        send results to FILE, |COMMAND or (default) the terminal
        .once FILE            send only the next result to FILE or |COMMAND
        .mode [MODE]          set the output mode: box, table, csv, json, jsonl, line,
                              markdown, insert, list, tabs, or sheet (CSV with formulas
                              escaped)
        .separator TEXT       set the column separator for list, csv and .import
        .print TEXT           print a line of text
        .headers on|off       show column names
        .nullvalue TEXT       print TEXT for NULL values
        .width [N ...]        set maximum column widths; 0 means no limit
        .timer on|off         show the elapsed time of each statement
        .changes on|off       show the number of rows that each write changed
        .echo on|off          print each statement before running it
        .bail on|off          stop a script at the first error
        .consistency [LEVEL]  set the read consistency: linearizable, lease or stale
        .params [NAME=VALUE]  bind a value to :name; 'clear' removes all values
        .show                 show the current settings
        .history              show the command history; search with Ctrl+R
        .edit                 edit the last statement in $EDITOR; Alt+E edits the line
        .shell COMMAND        run a command in the system shell
        .open ADDRESS         connect to another cluster or a saved context
        .databases            list the cluster's databases
        .nodes .status        list the members; show the cluster status
        .leader .stepdown     show the leader; transfer leadership
        .tail                 follow the log until Ctrl+C
        .backup .restore .save .dump .import .log .snapshot .member .events .ping .doctor
                              run the matching graft command; see .help backup
        .help [COMMAND]       show this help, or the help for a command
        .quit .exit           exit the shell (or press Ctrl+D)

        Commands of sqlite3 such as .timeout and .stats are accepted and ignored.

        """;

    /// <summary>
    /// Dot-commands that run a graft command with the same cluster and credentials, mapped to that command. The first
    /// five have the same names as in sqlite3.
    /// </summary>
    internal static readonly Dictionary<string, string[]> OfGraft = new(StringComparer.Ordinal)
    {
        [".backup"] = ["backup"],
        [".save"] = ["backup"],
        [".restore"] = ["restore"],
        [".dump"] = ["dump"],
        [".import"] = ["import"],
        [".log"] = ["log"],
        [".tail"] = ["log", "tail"],
        [".snapshot"] = ["snapshot"],
        [".member"] = ["member"],
        [".databases"] = ["database", "list"],
        [".nodes"] = ["member", "list"],
        [".leader"] = ["leader"],
        [".stepdown"] = ["leader"],
        [".status"] = ["status"],
        [".events"] = ["events"],
        [".ping"] = ["ping"],
        [".doctor"] = ["doctor"],
    };

    private static readonly Dictionary<
        string,
        (Func<ShellSettings, bool> Get, Action<ShellSettings, bool> Set)
    > Switches = new(StringComparer.Ordinal)
    {
        [".headers"] = (
            static settings => settings.HasHeaders,
            static (settings, value) => settings.HasHeaders = value
        ),
        [".timer"] = (static settings => settings.ShowsTime, static (settings, value) => settings.ShowsTime = value),
        [".changes"] = (
            static settings => settings.ShowsChanges,
            static (settings, value) => settings.ShowsChanges = value
        ),
        [".plan"] = (static settings => settings.ShowsPlan, static (settings, value) => settings.ShowsPlan = value),
        [".echo"] = (static settings => settings.Echoes, static (settings, value) => settings.Echoes = value),
        [".bail"] = (static settings => settings.Bails, static (settings, value) => settings.Bails = value),
    };

    internal static readonly string[] Names =
    [
        .. Switches
            .Keys.Concat(OfGraft.Keys)
            .Concat([
                ".consistency",
                ".edit",
                ".exit",
                ".explain",
                ".help",
                ".history",
                ".indexes",
                ".mode",
                ".nullvalue",
                ".once",
                ".open",
                ".output",
                ".params",
                ".print",
                ".quit",
                ".read",
                ".schema",
                ".separator",
                ".shell",
                ".show",
                ".tables",
                ".width",
            ])
            .Order(StringComparer.Ordinal),
    ];

    private static IEnumerable<string> ChoicesOfMode =>
        Enum.GetNames<ShellMode>().Select(static name => name.ToLowerInvariant());

    /// <summary>Returns the completions for a command's argument.</summary>
    internal static IEnumerable<string> ChoicesOf(string command, ShellNames names) =>
        command switch
        {
            ".mode" => ChoicesOfMode,
            ".consistency" => ["linearizable", "lease", "stale"],
            ".tables" or ".schema" or ".indexes" or ".dump" => names.Tables.Keys,
            _ => Switches.ContainsKey(command) ? ["on", "off"] : [],
        };

    internal static string Tables(string pattern) =>
        $"SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' "
        + "ESCAPE '\\' AND name NOT LIKE '\\_graft\\_%' ESCAPE '\\' AND name LIKE "
        + $"{Quote(pattern.Length == 0 ? "%" : pattern)} ORDER BY name";

    internal static string Schema(string table) =>
        "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name "
        + $"NOT LIKE '\\_graft\\_%' ESCAPE '\\' AND tbl_name LIKE {Quote(table.Length == 0 ? "%" : table)} "
        + "ORDER BY rowid";

    internal static string Indexes(string table) =>
        "SELECT tbl_name AS \"table\", name FROM sqlite_master WHERE type = 'index' AND tbl_name NOT LIKE "
        + $"'\\_graft\\_%' ESCAPE '\\' AND tbl_name LIKE {Quote(table.Length == 0 ? "%" : table)} ORDER BY 1, 2";

    /// <summary>
    /// Translates a command in <see cref="OfGraft"/> to <c>graft</c> arguments. If a command group is given without a
    /// subcommand, the most common subcommand is used.
    /// </summary>
    /// <param name="words">The dot-command and its arguments.</param>
    internal static string[] ToGraft(string[] words) =>
        [
            .. OfGraft[words[0]],
            .. words is [_, [not '-', ..], ..]
                ? Array.Empty<string>()
                : words[0] switch
                {
                    ".log" => ["inspect"],
                    ".snapshot" => ["now"],
                    ".member" => ["list"],
                    ".stepdown" => ["--step-down"],
                    _ => [],
                },
            // sqlite3's --skip is --skip-lines in graft import, where --skip means skipping rows that are already
            // imported.
            .. words[1..].Select(word => words[0] == ".import" && word == "--skip" ? "--skip-lines" : word),
        ];

    /// <summary>Changes a setting, or shows the current and allowed values.</summary>
    /// <returns>The text to print.</returns>
    internal static string Set(ShellSettings settings, string[] words)
    {
        string value = words.Length > 1 ? words[1] : "";
        if (Switches.TryGetValue(words[0], out (Func<ShellSettings, bool> Get, Action<ShellSettings, bool> Set) found))
        {
            if (value.Length == 0)
            {
                return $"{OnOff(found.Get(settings))}; valid values: on off\n";
            }

            found.Set(
                settings,
                SwitchText.TryRead(value) ?? throw Failure.Usage($"{words[0]}: expected on or off, found '{value}'")
            );
            return "";
        }

        switch (words[0])
        {
            case ".mode"
                when Enum.TryParse(value, ignoreCase: true, out ShellMode mode) && value.All(char.IsAsciiLetter):
                // As in sqlite3, these modes reset the separator.
                settings.Separator = mode is ShellMode.Csv or ShellMode.List ? null : settings.Separator;
                settings.Mode = mode;
                return "";
            case ".mode" when value == "tabs":
                (settings.Mode, settings.Separator) = (ShellMode.List, "\t");
                return "";
            case ".separator":
                settings.Separator = words is [_, [_, ..]] or [_, [_, ..], "\\n" or "\\r\\n"]
                    ? value.Replace("\\t", "\t", StringComparison.Ordinal)
                    : throw Failure.Usage(
                        ".separator: expected a column separator; the row separator can't be changed"
                    );
                return "";
            case ".mode":
                string modes = string.Join(' ', ChoicesOfMode);
                return value.Length == 0
                    ? $"{settings.Mode.ToString().ToLowerInvariant()}; valid values: {modes}\n"
                    : throw Failure.Usage($".mode: expected one of {modes}, found '{value}'");
            case ".nullvalue":
                settings.NullText = value;
                return "";
            case ".width":
                settings.Widths = [.. words.Skip(1).Select(ReadWidth)];
                return "";
            case ".params":
                return SetParameter(settings, string.Join(' ', words.Skip(1)));
            case ".consistency" when value.Length > 0:
                settings.Consistency = ConsistencyFlags.Of(value, null, null);
                return "";
            case ".consistency":
                return $"{NameOf(settings.Consistency)}; valid values: linearizable lease stale\n";
            case ".show":
                return $"mode {settings.Mode.ToString().ToLowerInvariant()}, nullvalue '{settings.NullText}', "
                    + $"consistency {NameOf(settings.Consistency)}\n"
                    + string.Join(", ", Switches.Select(each => $"{each.Key[1..]} {OnOff(each.Value.Get(settings))}"))
                    + "\n";
            default:
                string[] near = Suggestions.For(words[0], Names);
                throw new FailureException(
                    new Failure(FailureCode.Usage, $"unknown shell command '{words[0]}'")
                    {
                        Facts =
                            near.Length > 0
                                ? [$"did you mean: {string.Join(", ", near)}"]
                                : ["enter .help for a list of commands"],
                    }
                );
        }
    }

    private static string SetParameter(ShellSettings settings, string text)
    {
        if (text == "clear")
        {
            settings.Parameters.Clear();
        }
        else if (text.Length > 0)
        {
            SqlParameter parameter = SqlInput.ReadParameter(text);
            settings.Parameters[parameter.Name!] = parameter;
        }
        else
        {
            return settings.Parameters.Count == 0
                ? "no parameters; set one with .params NAME=VALUE\n"
                : string.Concat(settings.Parameters.Values.Select(static each => $":{each.Name} = {each.Value}\n"));
        }

        return "";
    }

    private static int ReadWidth(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int width)
            ? width
            : throw Failure.Usage($".width: expected a column width in characters, found '{text}'");

    // Returns the name that .consistency accepts, which differs from the library's name for stale reads.
    private static string NameOf(ReadConsistency level) =>
        level.Kind == ReadConsistencyKind.Local ? "stale" : level.ToString();

    private static string OnOff(bool value) => value ? "on" : "off";

    private static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
