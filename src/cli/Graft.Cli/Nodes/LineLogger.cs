using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Cli;

/// <summary>A logger that writes one line of text per event.</summary>
internal sealed class LineLogger(TextWriter writer, TimeProvider time, LogLevel least, string category) : ILogger
{
    /// <summary>If set, receives the events instead of the writer.</summary>
    internal JsonLog? Json { private get; init; }

    private bool IsFramework => category.StartsWith("Microsoft.", StringComparison.Ordinal);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    // ASP.NET Core messages below warning level are useful only to the framework's developers.
    public bool IsEnabled(LogLevel logLevel) => logLevel >= least && (logLevel >= LogLevel.Warning || !IsFramework);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (IsEnabled(logLevel))
        {
            // The framework's event IDs overlap with ours, and would lead to the wrong row of docs/reference/events.md.
            int id = IsFramework ? 0 : eventId.Id;
            if (Json is { } json)
            {
                json.Log(new LogEntry<TState>(logLevel, category, id, state, exception, formatter));
                return;
            }

            writer.WriteLine(Line(time.GetUtcNow(), logLevel, formatter(state, exception), exception, id));
        }
    }

    internal static string Line(
        DateTimeOffset now,
        LogLevel level,
        string message,
        Exception? exception,
        int eventId = 0
    )
    {
        string word = level switch
        {
            LogLevel.Trace => "trace",
            LogLevel.Debug => "debug",
            LogLevel.Information => "info ",
            LogLevel.Warning => "warn ",
            LogLevel.Error => "error",
            _ => "fatal",
        };
        string cause =
            exception is null || message.Contains(exception.Message, StringComparison.Ordinal)
                ? ""
                : $" {exception.GetType().Name}: {exception.Message}";
        string id = eventId == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"[{eventId}] ");
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {word} {id}{Clean($"{message}{cause}")}"
        );
    }

    // Parts of the message may be untrusted. Indent continuation lines so that they can't pass for log lines, and
    // remove terminal control characters.
    private static string Clean(string message) =>
        message.Any(char.IsControl)
            ? string.Join("\n    ", message.ReplaceLineEndings("\n").Split('\n').Select(TextTable.Clean))
            : message;
}
