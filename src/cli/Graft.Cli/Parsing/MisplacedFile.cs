using System.Collections.Immutable;
using System.CommandLine;
using System.CommandLine.Parsing;

namespace Graft.Cli;

/// <summary>Advises a user who passed a file name where an address or SQL is expected, as with sqlite3.</summary>
/// <remarks>
/// Applies only after the command has failed, because any text can be a valid command for an external state machine.
/// </remarks>
internal static class MisplacedFile
{
    /// <summary>Returns the failure with advice, or unchanged if no argument is such a file name.</summary>
    internal static Failure Explain(Failure failure, ParseResult parsed)
    {
        CommandResult command = parsed.CommandResult;
        string[] seeds = [.. TokensOf(parsed.RootCommandResult, "--cluster").Concat(TokensOf(command, "--cluster"))];
        if (Array.Find(seeds, IsNoHost) is { } seed)
        {
            return Advise(seed, "a node's address after -c", []);
        }

        if (
            command.Command.Name == VerbNames.Start
            && TokensOf(command, "address").FirstOrDefault(IsFileName) is { } file
        )
        {
            return Advise(file, "an address to listen on", [$"graft start {SeedList.Default} --bootstrap"]);
        }

        string suffix = seeds.Length > 0 ? $" -c {string.Join(',', seeds)}" : "";
        return TokensOf(command, "sql").FirstOrDefault(IsFileName) is { } sql
            ? Advise(sql, "SQL", [], suffix)
            : failure;

        Failure Advise(string name, string expected, ImmutableArray<string> first, string target = "")
        {
            string word = ShellWord.Of(name);
            (string fact, ImmutableArray<string> hints) = KindOf(name) switch
            {
                FileKind.Database when !File.Exists(name) => (
                    "a cluster keeps its database in the nodes' data directories, and needs no file name",
                    first.Add($"graft sql{target}")
                ),
                FileKind.Database => (
                    "a cluster keeps its own copy of the data; graft restore replaces that data with a SQLite file",
                    first.Add($"graft restore {word}{target}")
                ),
                FileKind.Rows => ("graft import loads rows from a file", first.Add($"graft import {word}{target}")),
                FileKind.Other or FileKind.Settings when expected != "SQL" => (
                    "an address is HOST:PORT; a configuration file goes after --config",
                    ImmutableArray.Create($"{ParseFailure.PathOf(command)} --config {word}")
                ),
                _ => (
                    "a file of SQL goes after -f, or to standard input",
                    first.Add(
                        command.Command.Name is "query" or "command"
                            ? $"graft {command.Command.Name} -f {word}{target}"
                            : $"graft sql{target} < {word}"
                    )
                ),
            };
            string message = $"expected {expected}, but '{name}' is a file name";
            return failure.Code switch
            {
                FailureCode.Usage or FailureCode.Sql => failure with
                {
                    Message = message,
                    Facts = [fact],
                    Hints = hints,
                },
                FailureCode.Unreachable => failure with
                {
                    Facts = [.. failure.Facts, message, fact],
                    Hints = [.. failure.Hints, .. hints],
                },
                _ => failure,
            };
        }
    }

    private static IEnumerable<string> TokensOf(CommandResult command, string symbol) =>
        command
            .Children.Where(each =>
                ((each as ArgumentResult)?.Argument.Name ?? (each as OptionResult)?.Option.Name) == symbol
            )
            .SelectMany(static each => each.Tokens)
            .Select(static token => token.Value);

    // graft.db is also a plausible host name, and graft is both that and this program's file.
    private static bool IsNoHost(string text) => File.Exists(text) && KindOf(text) != FileKind.Other;

    // A file that doesn't exist yet counts too, because sqlite3 would create it.
    private static bool IsFileName(string text) =>
        File.Exists(text) || (!text.Any(char.IsWhiteSpace) && KindOf(text) != FileKind.Other);

    private static FileKind KindOf(string name) =>
        Path.GetExtension(name).ToUpperInvariant() switch
        {
            ".DB" or ".DB3" or ".SQLITE" or ".SQLITE3" => FileKind.Database,
            ".CSV" or ".TSV" or ".JSONL" => FileKind.Rows,
            ".SQL" => FileKind.Script,
            ".YML" or ".YAML" => FileKind.Settings,
            _ => FileKind.Other,
        };

    private enum FileKind
    {
        Other,
        Database,
        Rows,
        Script,
        Settings,
    }
}
