using Microsoft.Extensions.Logging;

namespace Graft.Coordination.Tests;

/// <summary>Collects log messages.</summary>
internal sealed class ListLogger<T> : ILogger<T>
{
    internal List<string> Texts { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Texts.Add(formatter(state, exception));
}
