using System.Collections.Immutable;
using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;

namespace Graft.Cli;

/// <summary>Turns command line errors into short usage failures. Returns null for a valid command line.</summary>
internal static class ParseFailure
{
    /// <param name="typed">The arguments after <c>graft</c>.</param>
    /// <param name="parsed">The parse result.</param>
    internal static Failure? Of(IReadOnlyList<string> typed, ParseResult parsed)
    {
        // The parser accepts any word as a value, so a command could otherwise create a file named --yes.
        if (FindFlagBeforeFlag(typed, parsed) is { } swallowing)
        {
            return NeedsValue(parsed, swallowing.Option, swallowing.Typed);
        }

        // Help and version requests succeed even if the rest of the command line is invalid.
        string? stray = FindFlagAsArgument(typed, parsed);
        if (stray is null && (parsed.Errors.Count == 0 || parsed.Action is not ParseErrorAction))
        {
            return null;
        }

        Command command = parsed.CommandResult.Command;
        string path = PathOf(parsed.CommandResult);
        string help = HelpOn(parsed.CommandResult);

        // The parser treats an unknown flag as an argument, and then reports the next argument as the extra one.
        string? unknown = stray
            ?? parsed
                .Tokens.FirstOrDefault(token => token.Type == TokenType.Argument && LooksLikeFlag(token.Value))
                ?.Value
            ?? (parsed.UnmatchedTokens is [string first, ..] ? first : null);
        if (unknown is null)
        {
            // The parser's own message names the command rather than the missing argument.
            if (
                command.Arguments.FirstOrDefault(argument =>
                    (parsed.GetResult(argument)?.Tokens.Count ?? 0) < argument.Arity.MinimumNumberOfValues
                ) is
                { } missing
            )
            {
                return new Failure(
                    FailureCode.Usage,
                    $"missing argument for {path}: {missing.HelpName ?? missing.Name}"
                )
                {
                    Facts = FactsOf(missing),
                    Hints = [help],
                };
            }

            if (FindBareFlag(parsed) is { } bare)
            {
                return NeedsValue(parsed, bare, parsed.GetResult(bare)!.IdentifierToken?.Value ?? bare.Name);
            }

            string message = parsed.Errors[0].Message.TrimEnd('.');
            return new Failure(FailureCode.Usage, $"{path}: {char.ToLowerInvariant(message[0])}{message[1..]}")
            {
                Hints = [help],
            };
        }

        if (unknown.Split('=')[0] is "--port" or "--host" && command.Name == VerbNames.Start)
        {
            return NeedsAddress(typed, unknown, help);
        }

        bool isFlag = unknown.StartsWith('-');
        IEnumerable<string> known = isFlag
            ? FlagsOf(parsed.CommandResult)
            : command.Subcommands.Where(each => !each.Hidden).Select(each => each.Name);
        if (known.Contains(unknown, StringComparer.Ordinal) && FindMisorder(typed, parsed, unknown) is { } reordered)
        {
            return new Failure(FailureCode.Usage, $"'{unknown}' must come after '{command.Name}'")
            {
                Hints = [reordered],
            };
        }

        string[] near =
            unknown.Split('=')[0] == "--db"
                ? ["--database"]
                : Suggestions.For(unknown, known.Where(each => each != unknown));
        string summary =
            isFlag ? $"unknown flag '{unknown}' for {path}"
            : command.Subcommands.Count > 0 ? $"'{unknown}' is not a {path} command"
            : $"unexpected argument '{unknown}' for {path}";
        return new Failure(FailureCode.Usage, summary)
        {
            Facts =
                unknown is "--host" or "--port" && command.Name is not (VerbNames.Run or "demo")
                    ? ["to choose a node, use -c HOST:PORT"]
                : unknown == "serve" && path == "graft" ? ["did you mean: start"]
                : unknown == "set" && path == "graft config"
                    ? ["did you mean: set-context, or graft configuration set for a cluster setting"]
                : near.Length > 0 ? [$"did you mean: {string.Join(", ", near)}"]
                : command.Arguments.Any(argument => argument.Name == "sql") && !isFlag
                    ? ["put the SQL in quotes to pass it as a single argument"]
                : [],
            Hints = unknown == "join" ? ["graft start ADDRESS -c PEER", help] : [help],
        };
    }

    /// <summary>
    /// Whether an argument looks like a flag, so that a misspelled flag isn't sent as SQL. A SQL comment also starts
    /// with two hyphens, but continues with characters that no flag has.
    /// </summary>
    internal static bool LooksLikeFlag(string text) =>
        text.StartsWith('-')
        && text.TrimStart('-') is { Length: > 0 } name
        && char.IsAsciiLetter(name[0])
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '=' or ':' or '.');

    // The parser accepts an unknown flag without an error if the command takes another argument, so a misspelled
    // --dry-run would run the command. Three commands take the words of other commands.
    private static string? FindFlagAsArgument(IReadOnlyList<string> typed, ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        if (
            parsed.Errors.Count > 0
            || parsed.Action != command.Action
            || command.Name is VerbNames.Run or "exec" or "help"
        )
        {
            return null;
        }

        IEnumerable<string> flags =
            from argument in command.Arguments
            from token in parsed.GetResult(argument)?.Tokens ?? []
            where LooksLikeFlag(token.Value)
            where token.Value[1] == '-' || !argument.Arity.Equals(ArgumentArity.ExactlyOne)
            select token.Value;
        return flags.FirstOrDefault(typed.TakeWhile(static word => word != "--").Contains);
    }

    /// <summary>Returns the full name of a command, including its parent commands.</summary>
    internal static string PathOf(CommandResult result) =>
        result.Parent is CommandResult parent ? $"{PathOf(parent)} {result.Command.Name}" : "graft";

    /// <summary>Returns the command line that prints a command's help.</summary>
    internal static string HelpOn(CommandResult result) =>
        PathOf(result) is var path && path == "graft" ? path + " help" : $"graft help {path["graft ".Length..]}";

    // Returns the corrected command line if a subcommand or flag precedes its command, as in "graft create database".
    private static string? FindMisorder(IReadOnlyList<string> typed, ParseResult parsed, string word)
    {
        List<string> words = [.. typed];
        (int at, int command) = (words.IndexOf(word), words.IndexOf(parsed.CommandResult.IdentifierToken.Value));
        if (at < 0 || at > command)
        {
            return null;
        }

        words.Insert(at, words[command]);
        words.RemoveAt(command + 1);
        return $"graft {string.Join(' ', words.Select(ShellWord.Of))}";
    }

    private static ImmutableArray<string> FactsOf(Symbol symbol) =>
        symbol.Description is { Length: > 0 } meaning ? [$"{char.ToLowerInvariant(meaning[0])}{meaning[1..]}"] : [];

    private static Failure NeedsAddress(IReadOnlyList<string> typed, string flag, string help)
    {
        List<string> rest = [.. typed.SelectMany(static word => word.StartsWith('-') ? word.Split('=', 2) : [word])];
        rest.Remove(VerbNames.Start);
        string host = Take("--host") ?? "127.0.0.1";
        host = host.Contains(':', StringComparison.Ordinal) ? $"[{host.Trim('[', ']')}]" : host;
        string port = Take("--port") ?? "8080";
        (string flags, string note) =
            rest.Count > 0 ? ("...", "keep your other flags") : ("--bootstrap", "--bootstrap creates a cluster");
        return new Failure(FailureCode.Usage, $"unknown flag '{flag}' for graft start")
        {
            Facts = [$"pass the host and the port as one argument; {note}"],
            Hints = [$"graft start {host}:{port} {flags}", help],
        };

        string? Take(string name)
        {
            int at = rest.IndexOf(name);
            if (!rest.Remove(name) || rest.ElementAtOrDefault(at) is not ([not '-', ..] and var value))
            {
                return null;
            }

            rest.RemoveAt(at);
            return value;
        }
    }

    private static Failure NeedsValue(ParseResult parsed, Option option, string typed) =>
        new(
            FailureCode.Usage,
            $"{typed} requires a value{(option.HelpName is { Length: > 0 } value ? $": {value}" : "")}"
        )
        {
            Facts = FactsOf(option),
            Hints = [HelpOn(parsed.CommandResult)],
        };

    // Finds a flag that requires a value but is followed by another flag. To pass such a value on purpose, use
    // --flag=value.
    private static (Option Option, string Typed)? FindFlagBeforeFlag(IReadOnlyList<string> typed, ParseResult parsed)
    {
        Option[] options = [.. OptionsOf(parsed.CommandResult)];
        for (int i = 0; i + 1 < typed.Count && typed[i] != "--"; i++)
        {
            if (Find(typed[i]) is { Arity.MinimumNumberOfValues: > 0 } option)
            {
                i++;
                if (typed[i] == "--" || Find(typed[i]) is not null)
                {
                    return (option, typed[i - 1]);
                }
            }
        }

        return null;

        Option? Find(string word) =>
            Array.Find(options, option => option.Name == word || option.Aliases.Contains(word));
    }

    // Finds a flag that requires a value but is the last argument.
    private static Option? FindBareFlag(ParseResult parsed) =>
        OptionsOf(parsed.CommandResult)
            .FirstOrDefault(option =>
                option.Arity.MinimumNumberOfValues > 0
                && parsed.GetResult(option) is { Implicit: false, Tokens.Count: 0 }
            );

    private static IEnumerable<string> FlagsOf(CommandResult result) =>
        OptionsOf(result).SelectMany(static option => option.Aliases.Append(option.Name));

    private static IEnumerable<Option> OptionsOf(CommandResult result) =>
        result.Parent is CommandResult parent
            ? result.Command.Options.Concat(OptionsOf(parent))
            : result.Command.Options;
}
