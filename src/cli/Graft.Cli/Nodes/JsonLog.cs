using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Graft.Cli;

/// <summary>
/// Writes log records with .NET's JSON console formatter. Each line of text that is written to this writer also becomes
/// a record, so that a log collector can parse all of a node's output.
/// </summary>
internal sealed class JsonLog : TextWriter
{
    private readonly Action<string> _write;
    private readonly ConsoleFormatter _formatter;
    private readonly StringBuilder _line = new();

    /// <param name="write">Receives whole lines. Must be thread-safe.</param>
    internal JsonLog(Action<string> write)
        : base(CultureInfo.InvariantCulture)
    {
        // The formatter's class is internal to .NET. Disposal only ends its subscription to changes of the options.
        using ServiceProvider services = new ServiceCollection()
            .AddLogging(static logging =>
                logging.AddJsonConsole(static options =>
                {
                    options.UseUtcTimestamp = true;
                    options.TimestampFormat = "O";
                    options.JsonWriterOptions = new JsonWriterOptions
                    {
                        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
                    };
                })
            )
            .BuildServiceProvider();
        _formatter = services
            .GetServices<ConsoleFormatter>()
            .First(static each => each.Name == ConsoleFormatterNames.Json);
        _write = write;
    }

    public override Encoding Encoding => Encoding.UTF8;

    public override void Write(char value)
    {
        if (value != '\n')
        {
            _line.Append(value);
            return;
        }

        string line = _line.ToString().Trim();
        _line.Clear();
        if (line is ['{', .., '}'])
        {
            // Scripts parse the documents that --json prints.
            _write($"{line}\n");
        }
        else
        {
            Log(LogLevel.Information, line);
        }
    }

    internal void Log(LogLevel level, string message) =>
        Log(new LogEntry<object?>(level, "Graft", default, null, null, (_, _) => message));

    internal void Log<TState>(in LogEntry<TState> entry)
    {
        using var record = new StringWriter(CultureInfo.InvariantCulture);
        _formatter.Write(entry, scopeProvider: null, record);
        _write(record.ToString());
    }
}
