using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary>The logger factory given to the web server.</summary>
/// <remarks>
/// If request logging is enabled at any level, the web server creates an activity and a scope for every request and
/// propagates them through all request processing. This wrapper incurs that cost only when every request is logged.
/// Activity listeners still get their activities.
/// </remarks>
/// <param name="loggers">The underlying factory, which this class doesn't dispose.</param>
/// <param name="handshakes">Receives the errors of TLS handshakes.</param>
internal sealed class WebLoggers(ILoggerFactory loggers, ILogger handshakes) : ILoggerFactory
{
    private const string Requests = "Microsoft.AspNetCore.Hosting.Diagnostics";

    public ILogger CreateLogger(string categoryName)
    {
        ILogger logger = loggers.CreateLogger(categoryName);
        return categoryName == Requests ? new RequestLogger(logger)
            : categoryName == TlsRejectionLog.Category ? handshakes
            : logger;
    }

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    public void Dispose() { }

    private sealed class RequestLogger(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) =>
            logger.IsEnabled(logLevel == LogLevel.Critical ? LogLevel.Information : logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => logger.Log(logLevel, eventId, state, exception, formatter);
    }
}
