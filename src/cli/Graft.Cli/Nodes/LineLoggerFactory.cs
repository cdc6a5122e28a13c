using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>Creates loggers that share one writer.</summary>
internal sealed class LineLoggerFactory(TextWriter writer, TimeProvider time, LogLevel least, JsonLog? json = null)
    : ILoggerFactory
{
    // Synchronized, so that any thread can write whole lines.
#pragma warning disable CA2213 // Owned by the terminal.
    private readonly TextWriter _writer = TextWriter.Synchronized(writer);
#pragma warning restore CA2213

    public ILogger CreateLogger(string categoryName) =>
        new LineLogger(_writer, time, least, categoryName) { Json = json };

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("This logger factory writes to a single writer and doesn't support providers.");

    public void Dispose() { }
}
