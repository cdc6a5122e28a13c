using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>A logger that writes one line of text per event.</summary>
internal sealed class LineLogger(TextWriter writer, TimeProvider time, LogLevel least, string category) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    // ASP.NET Core messages below warning level are useful only to the framework's developers.
    public bool IsEnabled(LogLevel logLevel) =>
        logLevel >= least
        && (logLevel >= LogLevel.Warning || !category.StartsWith("Microsoft.", StringComparison.Ordinal));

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
            writer.WriteLine(Line(time.GetUtcNow(), logLevel, formatter(state, exception), exception));
        }
    }

    internal static string Line(DateTimeOffset now, LogLevel level, string message, Exception? exception)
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
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {word} {Clean($"{message}{cause}")}"
        );
    }

    // Parts of the message may be untrusted. Indent continuation lines so that they can't pass for log lines, and
    // remove terminal control characters.
    private static string Clean(string message) =>
        message.Any(char.IsControl)
            ? string.Join("\n    ", message.ReplaceLineEndings("\n").Split('\n').Select(TextTable.Clean))
            : message;
}
