using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The shell's dot-commands: their names, queries and settings.</summary>
internal static class DotCommands
{
    internal const string Help = """
        .tables [PATTERN]     tables and views
        .schema [TABLE]       how they were made
        .indexes [TABLE]      indexes
        .explain SQL          how SQLite would run a query
        .plan on|off          the same before the rows of each query
        .read FILE            run statements from a file
        .output [FILE]        send results there from now on; |COMMAND, or the terminal
        .once FILE            send the next result there
        .mode [MODE]          box, table, csv, json, jsonl, line, markdown, insert,
                              and sheet: CSV without formulas, for spreadsheets
        .headers on|off       names of the columns
        .nullvalue TEXT       what stands for NULL
        .width [N ...]        how wide columns are at most; 0 for as wide as they are
        .timer on|off         how long each statement took
        .changes on|off       how many rows each write changed
        .echo on|off          print each statement before it's run
        .bail on|off          stop at the first error of a script
        .consistency [LEVEL]  linearizable, lease, stale
        .params [NAME=VALUE]  values for :name in statements; 'clear' forgets them
        .show                 what is set
        .history              what was typed; Ctrl+R searches it
        .edit                 write the last statement in $EDITOR; Alt+E does too
        .shell COMMAND        run something on this machine
        .open ADDRESS         go on with another cluster, or with a saved context
        .nodes .status        the members, and how they are
        .leader .stepdown     who leads, and have somebody else lead
        .tail                 follow the log, until Ctrl+C
        .backup .restore .save .dump .import .log .snapshot .member .events .ping .doctor
                              as graft has them: .help backup
        .help [COMMAND]       this, or a command's own
        .quit .exit           leave; Ctrl+D does too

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
                ".quit",
                ".read",
                ".schema",
                ".shell",
                ".show",
                ".tables",
                ".width",
            ])
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>Returns the completions for a command's argument.</summary>
    internal static IEnumerable<string> ChoicesOf(string command, ShellNames names) =>
        command switch
        {
            ".mode" => Enum.GetNames<ShellMode>().Select(static name => name.ToLowerInvariant()),
            ".consistency" => ["linearizable", "lease", "stale"],
            ".tables" or ".schema" or ".indexes" or ".dump" => names.Tables.Keys,
            _ => Switches.ContainsKey(command) ? ["on", "off"] : [],
        };

    internal static string Tables(string pattern) =>
        $"SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name NOT LIKE '\\_graft\\_%' ESCAPE '\\' AND name LIKE {Quote(pattern.Length == 0 ? "%" : pattern)} ORDER BY name";

    internal static string Schema(string table) =>
        $"SELECT sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name NOT LIKE '\\_graft\\_%' ESCAPE '\\' AND tbl_name LIKE {Quote(table.Length == 0 ? "%" : table)} ORDER BY rowid";

    internal static string Indexes(string table) =>
        $"SELECT tbl_name AS \"table\", name FROM sqlite_master WHERE type = 'index' AND tbl_name NOT LIKE '\\_graft\\_%' ESCAPE '\\' AND tbl_name LIKE {Quote(table.Length == 0 ? "%" : table)} ORDER BY 1, 2";

    /// <summary>
    /// Translates a command in <see cref="OfGraft"/> to <c>graft</c> arguments. A command group without a subcommand
    /// defaults to its most common one.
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
            // In sqlite3, --skip skips lines. In graft import, it skips rows that are already imported.
            .. words[1..].Select(word => words[0] == ".import" && word == "--skip" ? "--skip-lines" : word),
        ];

    /// <summary>Changes a setting, or shows its current and allowed values.</summary>
    /// <returns>The text to print.</returns>
    internal static string Set(ShellSettings settings, string[] words)
    {
        string value = words.Length > 1 ? words[1] : "";
        if (Switches.TryGetValue(words[0], out (Func<ShellSettings, bool> Get, Action<ShellSettings, bool> Set) found))
        {
            if (value is not ("on" or "off" or ""))
            {
                throw Failure.Usage($"{words[0]}: expected on or off, found '{value}'");
            }

            if (value.Length == 0)
            {
                return $"{OnOff(found.Get(settings))}; there are: on off\n";
            }

            found.Set(settings, value == "on");
            return "";
        }

        switch (words[0])
        {
            case ".mode"
                when Enum.TryParse(value, ignoreCase: true, out ShellMode mode) && value.All(char.IsAsciiLetter):
                settings.Mode = mode;
                return "";
            case ".mode":
                return $"{settings.Mode.ToString().ToLowerInvariant()}; there are: {string.Join(' ', Enum.GetNames<ShellMode>().Select(name => name.ToLowerInvariant()))}\n";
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
                return $"{settings.Consistency}; there are: linearizable lease stale\n";
            case ".show":
                return $"mode {settings.Mode.ToString().ToLowerInvariant()}, nullvalue '{settings.NullText}', consistency {settings.Consistency}\n"
                    + $"{string.Join(", ", Switches.Select(each => $"{each.Key[1..]} {OnOff(each.Value.Get(settings))}"))}\n";
            default:
                string[] near = Suggestions.For(words[0], Names);
                throw new FailureException(
                    new Failure(FailureCode.Usage, $"'{words[0]}' is no command of the shell")
                    {
                        Facts = near.Length > 0 ? [$"did you mean: {string.Join(", ", near)}"] : [".help lists them"],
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
            SqlParameter one = SqlInput.ReadParameter(text);
            settings.Parameters[one.Name!] = one;
        }
        else
        {
            return settings.Parameters.Count == 0
                ? "none; .params NAME=VALUE sets one\n"
                : string.Concat(settings.Parameters.Values.Select(static each => $":{each.Name} = {each.Value}\n"));
        }

        return "";
    }

    private static int ReadWidth(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int width)
            ? width
            : throw Failure.Usage($".width: expected how many places each column has, found '{text}'");

    private static string OnOff(bool value) => value ? "on" : "off";

    private static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
