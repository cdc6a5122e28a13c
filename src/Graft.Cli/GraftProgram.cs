using System.CommandLine;
using System.Text;

namespace Graft.Cli;

/// <summary>Parses the command line, runs the command and returns its exit code.</summary>
internal static class GraftProgram
{
    // The first Ctrl+C gives the command time to report what it knows. A second one terminates the process immediately.
    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(30);

    private const int ClosedOutput = 141;

    internal static async Task<int> RunAsync(IReadOnlyList<string> typed, Terminal terminal)
    {
        var globals = NewGlobals();
        ParseResult parsed = Parse(typed, globals, terminal);
        try
        {
            return await InvokeAsync(parsed, typed, terminal);
        }
        catch (FailureException failed)
        {
            return await TellAsync(failed.Failure);
        }
        catch (DecoderFallbackException)
        {
            return await TellAsync(
                new Failure(FailureCode.Usage, "what is piped in isn't UTF-8")
                {
                    Facts = ["a file can be in another encoding: graft command -f FILE, graft import FILE"],
                    Hints = ["iconv -f windows-1252 -t utf-8 FILE | ..."],
                }
            );
        }
        catch (IOException closed) when (Terminal.IsClosedOutput(closed))
        {
            // The reader closed the pipe, as head does. Other programs die of SIGPIPE in this case, which shells report
            // as this exit code.
            return ClosedOutput;
        }

        async Task<int> TellAsync(Failure failure)
        {
            await (
                Invocation.WantsJson(parsed, globals, terminal)
                    ? terminal.Error.WriteAsync(FailureText.ForScripts(failure))
                    : globals.Fit(parsed, terminal).ReportFailureAsync(failure)
            );
            return (int)failure.Code;
        }
    }

    /// <summary>Runs a command from within another command.</summary>
    /// <exception cref="FailureException">The command failed. The failure has not been printed.</exception>
    internal static Task<int> RunWithinAsync(IReadOnlyList<string> typed, Terminal terminal) =>
        InvokeAsync(Parse(typed, NewGlobals(), terminal), typed, terminal);

    /// <summary>Parses a command line without running the command.</summary>
    internal static Invocation Read(IReadOnlyList<string> typed, Terminal terminal)
    {
        var globals = NewGlobals();
        return new Invocation(Parse(typed, globals, terminal), globals, terminal);
    }

    private static Globals NewGlobals() => new() { RunOther = RunWithinAsync, ReadOther = Read };

    // Disable response files: an argument that starts with @ is ordinary SQL, not a file name.
    private static ParseResult Parse(IReadOnlyList<string> typed, Globals globals, Terminal terminal) =>
        GraftTree
            .Build(globals, terminal, typed is [var first, ..] ? first : null, ExecVerb.IsSql(typed))
            .Parse([.. typed], new ParserConfiguration { ResponseFileTokenReplacer = null });

    private static Task<int> InvokeAsync(ParseResult parsed, IReadOnlyList<string> typed, Terminal terminal) =>
        (WordFlags.Of(typed, parsed) ?? ParseFailure.Of(typed, parsed)) is { } wrong
            ? throw new FailureException(wrong)
            : parsed.InvokeAsync(
                new InvocationConfiguration
                {
                    Output = terminal.Out,
                    Error = terminal.Error,
                    EnableDefaultExceptionHandler = false,

                    // In the interactive shell, Ctrl+C cancels the current statement rather than the shell. graft exec passes
                    // it to its command.
                    ProcessTerminationTimeout =
                        parsed.CommandResult.Command.Name == ExecVerb.Name
                        || (terminal.IsInputTerminal && parsed.CommandResult.Command.Name == SqlVerb.Name)
                            ? null
                            : TerminationTimeout,
                }
            );
}
