using System.CommandLine;
using System.CommandLine.Parsing;

namespace Graft.Cli;

/// <summary>
/// Detects flags in the style of other programs: a whole word after a single hyphen, and the flags of rqlite's server.
/// </summary>
/// <remarks>
/// The parser would treat the first letter as a flag and the rest as its value: <c>-http-addr</c> as <c>-h</c>, which
/// prints help and succeeds, and <c>-cluster</c> as <c>-c luster</c>.
/// </remarks>
internal static class WordFlags
{
    private const string Help = "-h";

    /// <summary>Returns a usage failure for such flags, or null if there are none.</summary>
    /// <param name="typed">The arguments after <c>graft</c>.</param>
    /// <param name="parsed">The parse result.</param>
    internal static Failure? Of(IReadOnlyList<string> typed, ParseResult parsed)
    {
        Option[] options = [.. OptionsOf(parsed.CommandResult)];
        string[] known = [.. options.SelectMany(static option => option.Aliases.Append(option.Name))];
        bool isStart = parsed.CommandResult.Command.Name == VerbNames.Start;
        List<string> facts = [];
        string? first = null;
        bool isOfRqlite = false;
        for (int i = 0; i < typed.Count && typed[i] != "--"; i++)
        {
            string flag = typed[i].Split('=', ':')[0];
            string word = flag.TrimStart('-');
            if (
                word.Length < 2
                || !ParseFailure.LooksLikeFlag(typed[i])
                || known.Contains(flag)
                || (i > 0 && options.Any(option => IsValue(option, typed[i - 1])))
            )
            {
                continue;
            }

            string? equivalent = isStart ? RqliteFlags.All.GetValueOrDefault(word) : null;
            string? fact =
                equivalent is not null ? $"rqlite flag {flag}; graft equivalent: {equivalent}"
                : flag.StartsWith("--", StringComparison.Ordinal) ? null
                : known.Contains($"--{word}") ? $"use two hyphens: --{word}"
                : flag.StartsWith(Help, StringComparison.Ordinal)
                    ? "flags longer than one letter must start with two hyphens"
                : null;
            if (fact is not null)
            {
                first ??= flag;
                facts.Add(fact);
                isOfRqlite |= equivalent is not null;
            }
        }

        return first is null
            ? null
            : new Failure(FailureCode.Usage, $"unknown flag '{first}' for {ParseFailure.PathOf(parsed.CommandResult)}")
            {
                Facts = [.. facts],
                Hints = [isOfRqlite ? "graft help from-rqlite" : ParseFailure.HelpOn(parsed.CommandResult)],
            };
    }

    private static IEnumerable<Option> OptionsOf(CommandResult result) =>
        result.Parent is CommandResult parent
            ? result.Command.Options.Concat(OptionsOf(parent))
            : result.Command.Options;

    private static bool IsValue(Option option, string before) =>
        option.Arity.MinimumNumberOfValues > 0 && (option.Name == before || option.Aliases.Contains(before));
}
