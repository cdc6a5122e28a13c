using System.Globalization;

namespace Graft.Run;

/// <summary>Why a run of the application failed.</summary>
/// <param name="Reason">The reason, as complete sentences. Never contains the application's output.</param>
/// <param name="IsUnhealthy">Whether the application kept running but failed its health check.</param>
internal sealed record RunFailure(string Reason, bool IsUnhealthy = false)
{
    /// <summary>Explains an exit that Graft didn't request.</summary>
    /// <param name="exitCode">The exit code by shell convention, or null if the supervisor reported none.</param>
    internal static string DescribeExit(int? exitCode) =>
        exitCode switch
        {
            null => "The application's supervisor exited unexpectedly or was killed.",
            0 => "The application exited with code 0. It must keep running, and stay in the foreground.",
            126 => "The application exited with code 126, which usually means that a command isn't executable.",
            127 => "The application exited with code 127, which usually means that a command was not found.",
            128 + 9 => "The application was killed by SIGKILL (exit code 137), possibly for lack of memory.",
            _ when SignalName(exitCode.Value - 128) is { } signal => string.Create(
                CultureInfo.InvariantCulture,
                $"The application was killed by {signal} (exit code {exitCode})."
            ),
            _ => string.Create(CultureInfo.InvariantCulture, $"The application exited with code {exitCode}."),
        };

    // signal(7), for x86-64.
    private static string? SignalName(int signal) =>
        signal switch
        {
            1 => "SIGHUP",
            2 => "SIGINT",
            3 => "SIGQUIT",
            4 => "SIGILL",
            6 => "SIGABRT",
            7 => "SIGBUS",
            8 => "SIGFPE",
            11 => "SIGSEGV",
            13 => "SIGPIPE",
            15 => "SIGTERM",
            _ => null,
        };
}
