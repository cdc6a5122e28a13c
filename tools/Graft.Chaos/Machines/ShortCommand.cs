using System.Diagnostics;

namespace Graft.Chaos;

/// <summary>Runs short-lived system commands.</summary>
internal static class ShortCommand
{
    /// <summary>Runs a command and waits for it to exit.</summary>
    /// <exception cref="IOException">The command failed. The message contains its standard error.</exception>
    internal static async Task RunAsync(string program, IEnumerable<string> words)
    {
        var start = new ProcessStartInfo(program, words)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        string error = await process.StandardError.ReadToEndAsync();
        await output;
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new IOException($"{program} {string.Join(' ', start.ArgumentList)}: {error}");
        }
    }
}
