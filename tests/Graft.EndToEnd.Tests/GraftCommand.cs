using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>The result of one run of the graft command.</summary>
/// <param name="Code">The exit code.</param>
/// <param name="Out">Standard output.</param>
/// <param name="Error">Standard error.</param>
internal sealed record GraftCommand(int Code, string Out, string Error)
{
    internal const string Project = "Graft.Cli";

    /// <summary>The path of the program: an assembly, or the executable that the packages contain.</summary>
    internal static string Program { get; } = ExampleProcess.PathOf(Project);

    /// <summary>The shell command that runs the program.</summary>
    internal static string InShell { get; } =
        string.Join(' ', ExampleProcess.CommandOf(Program).Select(static word => $"'{word}'"));

    /// <param name="input">Standard input.</param>
    /// <param name="typed">The arguments of <c>graft</c>.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    /// <param name="directory">The working directory. Defaults to that of the test.</param>
    /// <param name="expectedCode">The exit code that the caller asserts, which determines the timeout.</param>
    /// <param name="program">Another build to run instead of <see cref="Program"/>.</param>
    internal static async Task<GraftCommand> RunAsync(
        string input,
        string[] typed,
        CancellationToken cancellation,
        string? directory = null,
        int? expectedCode = null,
        string? program = null
    )
    {
        string[] command = ExampleProcess.CommandOf(program ?? Program);
        var start = new ProcessStartInfo(command[0], [.. command[1..], .. typed])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            WorkingDirectory = directory ?? "",
        };

        // A command that must get a response (4 is an authentication error) waits for it. The others, such as status,
        // may use up their timeout on a node that is down. Tests of timeouts pass --timeout.
        bool needsResponse =
            expectedCode is 4 || (expectedCode is 0 && typed is ["command" or "query" or "user" or "token", ..]);
        start.Environment.TryAdd("GRAFT_TIMEOUT", needsResponse ? HangLimit.Argument : "15s");
        using Process process = Process.Start(start)!;
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(cancellation);
            Task<string> error = process.StandardError.ReadToEndAsync(cancellation);
            await process.StandardInput.WriteAsync(input.AsMemory(), cancellation);
            process.StandardInput.Close();
            await process.WaitForExitAsync(cancellation);

            // Unwrap long error lines, which continue on indented lines.
            return new GraftCommand(
                process.ExitCode,
                await output,
                (await error).Replace("\n    ", " ", StringComparison.Ordinal)
            );
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }
}
