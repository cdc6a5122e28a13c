using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Invocation;
using System.Globalization;

namespace Graft.Cli;

/// <summary>Prints the completions for the <c>[suggest]</c> directive, separated by line feeds.</summary>
/// <remarks>
/// System.CommandLine uses the platform's line ending. On Windows, bash would keep the carriage return in each word.
/// </remarks>
internal sealed class GraftSuggestAction(SynchronousCommandLineAction standard, Terminal terminal)
    : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => standard.ClearsParseErrors;

    internal static void Install(RootCommand root, Terminal terminal)
    {
        SuggestDirective suggest = root.Directives.OfType<SuggestDirective>().Single();
        suggest.Action = new GraftSuggestAction((SynchronousCommandLineAction)suggest.Action!, terminal);
    }

    public override int Invoke(ParseResult parseResult)
    {
        using var words = new StringWriter(CultureInfo.InvariantCulture);
        parseResult.InvocationConfiguration.Output = words;
        int exitCode = standard.Invoke(parseResult);
        terminal.Out.Write(words.ToString().Replace(Environment.NewLine, "\n", StringComparison.Ordinal));
        return exitCode;
    }
}
