using System.CommandLine;
using Graft.Network;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Parses the command line, runs the command and returns the exit code.</summary>
internal static class GraftProgram
{
    // After a signal or a node's fatal error, the command has this long to report the outcome.
    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromSeconds(30);

    private const int ClosedOutput = 141;

    // EIO, which has the same number on Linux and macOS.
    private const int InputOutputError = 5;

    internal static async Task<int> RunAsync(IReadOnlyList<string> typed, Terminal terminal)
    {
        using var deadline = new ExitDeadline(terminal.Time, terminal.Exit);
        terminal = terminal with { Deadline = deadline };
        var globals = NewGlobals();
        ParseResult parsed = Parse(typed, globals, terminal);
        try
        {
            return await InvokeAsync(parsed, typed, terminal, isNested: false);
        }
        catch (FailureException failed)
        {
            return await ReportAsync(MisplacedFile.Explain(failed.Failure, parsed));
        }
        catch (DecodingException invalid)
        {
            return await ReportAsync(
                new Failure(FailureCode.Usage, "failed to read standard input")
                {
                    Facts = [invalid.Message],
                    Hints = ["iconv -f NAME -t utf-8 FILE | ..."],
                }
            );
        }
        catch (IOException closed) when (Terminal.IsClosedOutput(closed))
        {
            // The reader closed the pipe, as head does. Other programs die of SIGPIPE in this case, which shells report
            // as this exit code.
            return ClosedOutput;
        }
        catch (IOException full) when (DiskException.ErrorOf(full) == DiskError.NoSpace)
        {
            return await ReportAsync(new Failure(FailureCode.Error, "the output is incomplete: its disk is full"));
        }
        catch (IOException lost) when (lost.HResult == InputOutputError)
        {
            // A closed terminal fails a read or a write before its SIGHUP arrives.
            return await ReportAsync(new Failure(FailureCode.Error, $"failed to read or write: {lost.Message}"));
        }

        async Task<int> ReportAsync(Failure failure)
        {
            try
            {
                await (
                    Invocation.WantsJson(parsed, globals, terminal)
                        ? terminal.PrintErrorAsync(FailureText.ForScripts(failure))
                        : globals.Fit(parsed, terminal).ReportFailureAsync(failure)
                );
            }
            catch (IOException)
            {
                // The terminal was closed. The exit code still reports the failure.
            }

            return (int)failure.Code;
        }
    }

    /// <summary>Runs a command from within another command.</summary>
    /// <exception cref="FailureException">The command failed. The failure has not been printed.</exception>
    internal static async Task<int> RunWithinAsync(IReadOnlyList<string> typed, Terminal terminal, Settings inherited)
    {
        using var deadline = new ExitDeadline(terminal.Time, terminal.Exit);
        terminal = terminal with { Deadline = deadline };
        if (terminal.IsInputTerminal && terminal.In is TypedInput input)
        {
            terminal = terminal with { In = input.Blocking };
        }

        return await InvokeAsync(Parse(typed, NewGlobals(inherited), terminal), typed, terminal, isNested: true);
    }

    /// <summary>Parses a command line without running the command.</summary>
    internal static Invocation Read(IReadOnlyList<string> typed, Terminal terminal, Settings? inherited = null)
    {
        var globals = NewGlobals(inherited);
        return new Invocation(Parse(typed, globals, terminal), globals, terminal);
    }

    /// <summary>
    /// Returns how long a command may run after a signal or a fatal error, or null if it handles signals itself.
    /// </summary>
    /// <exception cref="FailureException">An option has an invalid value.</exception>
    internal static TimeSpan? FindTerminationTimeout(ParseResult parsed, Terminal terminal) =>
        parsed.CommandResult.Command.Name switch
        {
            // graft exec forwards the signal to the child process.
            ExecVerb.Name => null,

            // In the interactive shell, Ctrl+C cancels the current statement rather than the shell.
            SqlVerb.Name when terminal.IsInputTerminal => null,

            // The application's lease, and the replication of the state that it saves, need the node.
            RunVerb.Name when parsed.Errors.Count == 0 => RunVerb.ReadShutdownTimeout(parsed),
            _ => TerminationTimeout,
        };

    private static Globals NewGlobals(Settings? inherited = null) =>
        new()
        {
            RunOther = RunWithinAsync,
            ReadOther = Read,
            Inherited = inherited,
        };

    // Disable response files: an argument that starts with @ is ordinary SQL, not a file name.
    private static ParseResult Parse(IReadOnlyList<string> typed, Globals globals, Terminal terminal) =>
        GraftTree
            .Build(globals, terminal, typed is [var first, ..] ? first : null)
            .Parse([.. typed], new ParserConfiguration { ResponseFileTokenReplacer = null });

    private static Task<int> InvokeAsync(
        ParseResult parsed,
        IReadOnlyList<string> typed,
        Terminal terminal,
        bool isNested
    )
    {
        if ((WordFlags.Of(typed, parsed) ?? ParseFailure.Of(typed, parsed)) is { } failure)
        {
            throw new FailureException(failure);
        }

        var configuration = new InvocationConfiguration
        {
            Output = terminal.Out,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null,
        };
        if (FindTerminationTimeout(parsed, terminal) is not { } timeout)
        {
            return parsed.InvokeAsync(configuration);
        }

        terminal.Deadline?.Limit = timeout;
        return StopSignals.RunAsync(signaled => parsed.InvokeAsync(configuration, signaled), terminal, isNested);
    }
}
