using System.CommandLine;

namespace Graft.Cli;

/// <summary><c>graft sql</c>: an interactive shell on a terminal, or a script runner for piped input.</summary>
internal static class SqlVerb
{
    internal const string Name = "sql";

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var sql = new Argument<string?>("sql")
        {
            Description = "Statements to run. If omitted, the shell reads standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string?> mode = Globals.Choice(
            "--mode",
            null,
            "Output format for rows",
            [.. Enum.GetNames<ShellMode>().Select(name => name.ToLowerInvariant())]
        );
        var verb = new GraftVerb(Name, "Open an interactive SQL shell, or run a script", VerbGroup.Machine)
        {
            Arguments = { sql },
            Options = { mode },
            Examples = ["graft sql", "graft sql < script.sql", "graft sql --mode json \"SELECT * FROM users\""],
            Remarks =
            [
                "The shell can read and write, and behaves like one SQLite connection. A",
                "transaction that starts with BEGIN IMMEDIATE or that writes takes the write",
                "lock. A transaction that doesn't hold the lock can fail with a conflict at",
                "COMMIT. Type .help to list the dot commands. A script stops at the first error.",
            ],
        };
        verb.Aliases.Add("shell");
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            var settings = new ShellSettings
            {
                Mode = ModeOf(run, run.Typed.GetValue(mode)),
                HasHeaders = run.HasHeader,
                ShowsChanges = run.Terminal.IsOutputTerminal,
            };
            await using var output = new ShellOutput(run.Terminal);
            await using var session = new ShellSession(run, connection, settings, output);
            if (run.Typed.GetValue(sql) is { } typed)
            {
                await session.ProcessLineAsync(typed, null, cancellation);
                await session.EndAsync(cancellation);
                return session.ExitCode;
            }

            return run.Terminal.IsInputTerminal
                ? await new InteractiveShell(run, session).RunAsync(cancellation)
                : await RunScriptAsync(run, session, cancellation);
        });
    }

    private static ShellMode ModeOf(Invocation run, string? typed) =>
        typed is null
            ? run.Format switch
            {
                OutputFormat.Json => ShellMode.Json,
                OutputFormat.Jsonl => ShellMode.Jsonl,
                OutputFormat.Csv => ShellMode.Csv,
                OutputFormat.Sheet => ShellMode.Sheet,
                _ => run.Terminal.IsInputTerminal ? ShellMode.Box : ShellMode.Table,
            }
        : Enum.TryParse(typed, ignoreCase: true, out ShellMode mode) && typed.All(char.IsAsciiLetter) ? mode
        : throw Failure.Usage($"--mode: unknown mode '{typed}'");

    private static async Task<int> RunScriptAsync(Invocation run, ShellSession session, CancellationToken cancellation)
    {
        await foreach (string line in ScriptLines.ReadAsync(run.Terminal.In, cancellation))
        {
            await session.TryAsync(() => session.ProcessLineAsync(line, null, cancellation));
            if (session.IsOver)
            {
                break;
            }
        }

        await session.TryAsync(() => session.EndAsync(cancellation));
        return session.ExitCode;
    }
}
