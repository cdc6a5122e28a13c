using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs a program to its end, and kills it if the test is canceled.</summary>
internal static class ExternalCommand
{
    internal static async Task AssertSucceedsAsync(string program, string[] arguments, CancellationToken cancellation)
    {
        (int code, string output) = await RunAsync(SourceTree.Root, program, arguments, cancellation);
        Assert.True(code == 0, $"{program} {string.Join(' ', arguments)} exited with {code}:\n{output}");
    }

    internal static async Task<(int Code, string Said)> RunAsync(
        string directory,
        string program,
        string[] arguments,
        CancellationToken cancellation
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        Task<string> error = process.StandardError.ReadToEndAsync(CancellationToken.None);
        try
        {
            await process.WaitForExitAsync(cancellation);
        }
        catch (OperationCanceledException late)
        {
            process.Kill(entireProcessTree: true);
            throw new OperationCanceledException($"{program} was stopped:\n{await output}{await error}", late);
        }

        return (process.ExitCode, await output.WaitAsync(cancellation) + await error.WaitAsync(cancellation));
    }
}
