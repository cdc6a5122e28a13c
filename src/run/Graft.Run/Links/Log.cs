using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>The node's log events about the application (docs/reference/events.md).</summary>
internal static partial class Log
{
    [LoggerMessage(1601, LogLevel.Information, "The program is started on this machine, as run {Run}.")]
    internal static partial void Starts(ILogger logger, ulong run);

    [LoggerMessage(1602, LogLevel.Information, "The application exited with code {ExitCode}. {Why}")]
    internal static partial void Ended(ILogger logger, int exitCode, string why);

    [LoggerMessage(
        1603,
        LogLevel.Warning,
        "The application's supervisor has ended without reporting an exit code. {Why}"
    )]
    internal static partial void Lost(ILogger logger, string why);

    [LoggerMessage(1604, LogLevel.Error, "A commit was refused, and the application received a disk I/O error. {Why}")]
    internal static partial void Refused(ILogger logger, string why);

    [LoggerMessage(EventId = 1605, Message = "{What}")]
    internal static partial void Supervisor(ILogger logger, LogLevel level, string what);

    [LoggerMessage(1606, LogLevel.Warning, "{What}")]
    internal static partial void Warns(ILogger logger, string what);

    [LoggerMessage(1607, LogLevel.Information, "{What}")]
    internal static partial void Tells(ILogger logger, string what);

    [LoggerMessage(1608, LogLevel.Error, "The application failed on this machine ({Failures} in a row). {Why}")]
    internal static partial void Failed(ILogger logger, int failures, string why);

    [LoggerMessage(1609, LogLevel.Warning, "Moving the application to {Machine}, because it fails on this machine.")]
    internal static partial void Moves(ILogger logger, string machine);
}
