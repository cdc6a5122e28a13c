using Microsoft.Extensions.Logging;

namespace Graft.Run.Tests;

/// <summary>Collects the level and text of each log message.</summary>
internal sealed class Lines : ILogger
{
    internal List<string> Written { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Written.Add($"{logLevel} {formatter(state, exception)}");
}
