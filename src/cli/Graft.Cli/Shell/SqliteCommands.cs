namespace Graft.Cli;

/// <summary>
/// Translates the dot-commands of scripts for the sqlite3 shell (https://sqlite.org/cli.html) to those of this shell.
/// </summary>
internal static class SqliteCommands
{
    // The commands that sqlite3 users commonly abbreviate, with their shortest accepted form.
    private static readonly (string Shortest, string Name)[] Abbreviations =
    [
        (".bai", ".bail"),
        (".ec", ".echo"),
        (".hea", ".headers"),
        (".mo", ".mode"),
        (".nu", ".nullvalue"),
        (".q", ".quit"),
        (".sch", ".schema"),
        (".sep", ".separator"),
        (".ta", ".tables"),
        (".w", ".width"),
    ];

    /// <summary>Returns the equivalent command, or no words if the command has no effect on a cluster.</summary>
    /// <param name="words">The command and its arguments.</param>
    /// <param name="settings">The current settings.</param>
    internal static string[] Translate(string[] words, ShellSettings settings)
    {
        string name = Array
            .Find(Abbreviations, each =>
                words[0].StartsWith(each.Shortest, StringComparison.Ordinal)
                && each.Name.StartsWith(words[0], StringComparison.Ordinal)
            )
            .Name
            ?? words[0];
        string[] arguments = words[1..];
        return (name, arguments) switch
        {

            // A cluster has no file locks to wait for. The others configure only sqlite3's terminal and diagnostics.
            (".timeout" or ".prompt" or ".binary" or ".crlf" or ".crnl" or ".stats" or ".scanstats" or ".progress", _)
            or
            (".explain", ["on" or "off" or "auto"])
            or
            (".trace", ["off"])
            or (".log", ["on" or "off" or "stderr" or "stdout"]) => [],
            (".eqp", ["full" or "trigger"]) => [".plan", "on"],
            (".eqp", _) => [".plan", .. arguments],
            (".indices", _) => [".indexes", .. arguments],
            (".system", _) => [".shell", .. arguments],
            (".mode", ["column" or "columns" or "col", ..]) => [name, "table"],
            (".mode", ["lines", ..]) => [name, "line"],
            (".width", _) => [name, .. arguments.Select(static width => width.TrimStart('-'))],
            (".import", _) => [name, .. arguments.SelectMany(ImportArgument), .. ImportSeparator(arguments, settings)],
            _ => [name, .. arguments],
        };
    }

    private static string[] ImportArgument(string word) => word is "--csv" or "-csv" ? ["--format", "csv"] : [word];

    // In sqlite3, --csv overrides the separator.
    private static string[] ImportSeparator(string[] arguments, ShellSettings settings) =>
        settings.Separator is { } separator
        && !Array.Exists(arguments, static word => word is "--csv" or "-csv" or "--separator")
            ? ["--separator", separator]
            : [];
}
