using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary><content>The server's log events.</content></summary>
public sealed partial class GraftServer
{
    private void LogSecrets(string text) => Write(Log.Secrets, text);

    private void LogCollector(string text) => Write(Log.Collects, text);

    private void LogArchive(string text)
    {
        _timeline.Add("trouble", text);
        Write(Log.Archives, text);
    }

    private void LogWaiting(string text) => Write(Log.Waits, text);

    private void Warn(string text) => Write(Log.Guesses, text);

    private void Write(Action<ILogger, string> message, string text) => Write(_options, message, text);

    private static void Write(ServerOptions options, Action<ILogger, string> message, string text)
    {
        if (options.LoggerFactory?.CreateLogger("Graft") is { } logger)
        {
            message(logger, text);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1401, LogLevel.Information, "{What}")]
        internal static partial void Secrets(ILogger logger, string what);

        [LoggerMessage(1402, LogLevel.Warning, "{What}")]
        internal static partial void Guesses(ILogger logger, string what);

        [LoggerMessage(1403, LogLevel.Warning, "{What}")]
        internal static partial void Waits(ILogger logger, string what);

        [LoggerMessage(1405, LogLevel.Warning, "{What}")]
        internal static partial void Collects(ILogger logger, string what);

        [LoggerMessage(1406, LogLevel.Warning, "{What}")]
        internal static partial void Archives(ILogger logger, string what);

        [LoggerMessage(1408, LogLevel.Information, "{What}")]
        internal static partial void WaitsForStartup(ILogger logger, string what);

        [LoggerMessage(1409, LogLevel.Warning, "{What}")]
        internal static partial void HandshakeFailed(ILogger logger, string what);

        [LoggerMessage(1410, LogLevel.Information, "{What}")]
        internal static partial void Converts(ILogger logger, string what);
    }
}
