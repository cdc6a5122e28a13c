using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Graft.Testing;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

/// <summary>Records a server's log messages.</summary>
internal sealed class KeptLog : ILoggerFactory, ILogger
{
    internal ConcurrentQueue<(int Id, LogLevel Level, string Text)> Lines { get; } = new();

    /// <summary>The minimum enabled log level.</summary>
    internal LogLevel Least { get; init; }

    /// <summary>Waits for an event whose message matches a regular expression.</summary>
    internal Task ExpectAsync(int id, string pattern) =>
        Poll.UntilAsync(() =>
            Lines.Any(line => line.Id == id && Regex.IsMatch(line.Text, pattern, RegexOptions.None, HangLimit.Duration))
        );

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= Least;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Lines.Enqueue((eventId.Id, logLevel, formatter(state, exception)));

    public void Dispose() { }
}
