using System.CommandLine;

namespace Graft.Cli;

/// <summary>The flags that every command has.</summary>
internal sealed class Globals
{
    // --cluster is repeatable, so tab completion treats the next word as another address and would offer nothing. Offer
    // the command's own completions there.
    internal Globals()
    {
        Cluster.CompletionSources.Add(static context =>
            context.ParseResult.CommandResult.Command.GetCompletions(context)
        );
        Colour.Recursive = true;
    }

    internal Option<string[]> Cluster { get; } =
        new("--cluster", "-c")
        {
            Description =
                $"Address of any cluster node, or a comma-separated list (default {SeedList.Default}, or "
                + "GRAFT_CLUSTER)",
            HelpName = "host:port",
            Recursive = true,
        };

    internal Option<string?> Database { get; } =
        new("--database")
        {
            Description =
                "The database to use (or GRAFT_DATABASE). Under graft run, one of the application's databases",
            HelpName = "name",
            Recursive = true,
        };

    internal Option<string?> Output { get; } =
        Choice(
            "--output",
            "-o",
            "Output format (or GRAFT_OUTPUT). Use wide to show all columns, and sheet for CSV that suits spreadsheets",
            "table",
            "wide",
            "json",
            "jsonl",
            "csv",
            "sheet"
        );

    internal Option<bool> Json { get; } =
        new("--json")
        {
            Description = "Same as -o json. Errors are also printed as one line of JSON",
            Recursive = true,
        };

    internal Option<bool> Csv { get; } = new("--csv") { Description = "Same as -o csv", Recursive = true };

    internal Option<string?> Columns { get; } =
        new("--columns")
        {
            Description = "Print only these columns, in this order",
            HelpName = "name,...",
            Recursive = true,
        };

    internal Option<bool> NoHeader { get; } =
        new("--no-header") { Description = "Don't print column names", Recursive = true };

    internal Option<bool> Quiet { get; } =
        new("--quiet", "-q") { Description = "Print only results, without hints or progress", Recursive = true };

    internal Option<string?> Timeout { get; } =
        new("--timeout")
        {
            Description =
                "Timeout for each request, such as 500ms, 5s or 1m (or GRAFT_TIMEOUT). The default is 5s, "
                + "or 10s for a SQL write. If the leader is still executing a write after those 10s, graft waits "
                + "up to 10m more. File transfers, such as a backup, can take longer than the timeout",
            HelpName = "time",
            Recursive = true,
        };

    internal Option<bool> NoInput { get; } =
        new("--no-input") { Description = "Never prompt. A command that needs input fails instead", Recursive = true };

    internal Option<string?> Colour { get; } =
        Choice(
            "--color",
            null,
            "When to use color (default auto: on a terminal, unless NO_COLOR is set)",
            "auto",
            "always",
            "never"
        );

    internal Option<string?> Context { get; } =
        new("--context")
        {
            Description = "Use the cluster and credentials saved by graft config set-context",
            HelpName = "name",
            Recursive = true,
        };

    internal Option<string?> Config { get; } =
        new("--config")
        {
            Description = "Read only this configuration file (or GRAFT_CONFIG)",
            HelpName = "path",
            Recursive = true,
        };

    /// <summary>Runs another command, as the shell does. Set by the entry point, which knows all commands.</summary>
    internal Func<IReadOnlyList<string>, Terminal, Settings, Task<int>> RunOther { get; init; } =
        static (_, _, _) => throw new NotSupportedException();

    /// <summary>Parses another command line without running the command.</summary>
    internal Func<IReadOnlyList<string>, Terminal, Settings?, Invocation> ReadOther { get; init; } =
        static (_, _, _) => throw new NotSupportedException();

    /// <summary>The settings of the command that derived this one for the same cluster, if any.</summary>
    /// <remarks>Their files aren't read again, because one may be a pipe, or be empty while it is rewritten.</remarks>
    internal Settings? Inherited { get; init; }

    /// <summary>The authentication and TLS options.</summary>
    internal LoginOptions Login { get; } = new();

    internal IEnumerable<Option> All =>
        [
            Cluster,
            Database,
            Output,
            Json,
            Csv,
            Columns,
            NoHeader,
            Quiet,
            NoInput,
            Colour,
            Timeout,
            Context,
            Config,
            .. Login.All,
        ];

    /// <summary>Returns the terminal with the input and color flags applied.</summary>
    internal Terminal Fit(ParseResult typed, Terminal terminal) =>
        terminal with
        {
            IsInputTerminal = terminal.IsInputTerminal && !IsNonInteractive(typed, terminal),

            // Read the tokens directly, because GetValue fails for a flag that was given without a value.
            UseColor = (
                typed.GetResult(Colour)?.Tokens is [.., var colour]
                    ? colour.Value
                    : terminal.Variable(SettingCatalog.Colour.Variable)
            ) switch
            {
                "always" => true,
                "never" => false,
                _ => null,
            },
        };

    internal bool IsNonInteractive(ParseResult typed, Terminal terminal) =>
        typed.GetValue(NoInput) || SwitchText.TryRead(terminal.Variable(SettingCatalog.NoInput.Variable)) == true;

    internal static Option<string?> Choice(string name, string? alias, string description, params string[] values)
    {
        var option = new Option<string?>(name)
        {
            Description = description,
            HelpName = string.Join('|', values),
            Recursive = alias is not null,
        };
        if (alias is not null)
        {
            option.Aliases.Add(alias);
        }

        option.CompletionSources.Add(values);
        return option;
    }

    /// <summary>
    /// Returns the context names in the user's configuration files. Returns none if a file can't be read, because tab
    /// completion should not report errors.
    /// </summary>
    internal static string[] ContextNames(Terminal terminal)
    {
        try
        {
            return
            [
                .. ConfigFiles
                    .Find(null, terminal, SettingUse.Commands)
                    .Paths.Where(File.Exists)
                    .SelectMany(static path => ConfigFile.Read(path, path).Contexts.Keys),
            ];
        }
        catch (FailureException)
        {
            return [];
        }
    }
}
