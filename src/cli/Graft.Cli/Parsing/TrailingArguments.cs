using System.CommandLine;
using System.CommandLine.Parsing;

namespace Graft.Cli;

/// <summary>Parses the user's command after <c>--</c>, whose flags are passed through unchanged.</summary>
internal static class TrailingArguments
{
    private const string Mark = "--";

    /// <summary>Creates an argument that captures all words, including those before the <c>--</c>.</summary>
    internal static Argument<string[]> NewArgument(string description) =>
        new("command")
        {
            Description = description,
            Arity = ArgumentArity.ZeroOrMore,
            HelpName = "-- program",
        };

    /// <summary>Splits the words at the <c>--</c>.</summary>
    /// <param name="typed">The parsed command line.</param>
    /// <param name="words">The argument that captured all words.</param>
    /// <returns>The words before the <c>--</c>, and the command. Without a <c>--</c>, the command is empty.</returns>
    internal static (string[] Before, string[] Command) Split(ParseResult typed, Argument<string[]> words)
    {
        string[] all = typed.GetValue(words) ?? [];
        int mark = 0;
        while (mark < typed.Tokens.Count && typed.Tokens[mark] is not { Type: TokenType.DoubleDash, Value: Mark })
        {
            mark++;
        }

        int commandLength = Math.Max(0, typed.Tokens.Count - mark - 1);
        return (all[..^commandLength], all[^commandLength..]);
    }
}
