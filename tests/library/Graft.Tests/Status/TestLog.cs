using Microsoft.Extensions.Logging;

namespace Graft.Tests;

/// <summary>Captures the log messages of one node.</summary>
internal sealed class TestLog : ILogger
{
    internal List<(int Id, string Text)> Lines { get; } = [];

    /// <summary>The structured fields of each message.</summary>
    internal List<string> Fields { get; } = [];

    internal int Count(int id) => Lines.Count(line => line.Id == id);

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
        Lines.Add((eventId.Id, formatter(state, exception)));
        Fields.Add(
            string.Join(
                ' ',
                (state as IEnumerable<KeyValuePair<string, object?>> ?? []).Select(static field =>
                    $"{field.Key}={field.Value}"
                )
            )
        );
    }
}
