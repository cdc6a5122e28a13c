using Microsoft.Extensions.Logging;

namespace Graft.Simulation.Nodes;

/// <summary>A logger that counts a node's log events by name.</summary>
/// <param name="count">Receives the name of each event.</param>
/// <param name="trace">Receives each formatted line, or null if tracing is off.</param>
internal sealed class MarkLogger(Action<string> count, Action<string>? trace) : ILogger
{
    /// <summary>Receives the exception of each failed snapshot.</summary>
    internal Action<Exception>? OnSnapshotFailed { get; init; }

    /// <summary>Receives the message of each difference between this node's results and another's.</summary>
    internal Action<string>? OnResultsDiffer { get; init; }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        count(eventId.Name ?? "");
        trace?.Invoke(formatter(state, exception));
        if (eventId.Name == "SnapshotFailed" && exception is not null)
        {
            OnSnapshotFailed?.Invoke(exception);
        }
        else if (eventId.Name == "ResultsDiffer")
        {
            OnResultsDiffer?.Invoke(formatter(state, exception));
        }
    }
}
