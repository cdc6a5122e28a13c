using System.CommandLine;
using Microsoft.Extensions.Logging;

namespace Graft.Cli;

/// <summary>The flags that configure a node's log.</summary>
internal static class LogFlags
{
    private static readonly string[] Levels = ["trace", "debug", "info", "warn", "error", "none"];

    internal static readonly Option<string?> Level = Globals.Choice(
        "--log-level",
        null,
        "Minimum level of the messages logged to stderr (default info)",
        Levels
    );

    internal static readonly Option<string?> Format = Globals.Choice(
        "--log-format",
        null,
        "Format of the log: text (default), or one JSON object per line",
        "text",
        "json"
    );

    internal static LogLevel ReadLevel(Invocation run) =>
        ReadLevel(run.Text(Level, SettingCatalog.LogLevel), run.SourceOf(Level, SettingCatalog.LogLevel));

    internal static bool IsJson(Invocation run) =>
        run.Text(Format, SettingCatalog.LogFormat) switch
        {
            null or "text" => false,
            "json" => true,
            var other => throw Failure.Usage(
                $"{run.SourceOf(Format, SettingCatalog.LogFormat)}: expected text or json, found '{other}'"
            ),
        };

    private static LogLevel ReadLevel(string? name, string source) =>
        Array.IndexOf(Levels, name ?? "info") switch
        {
            0 => LogLevel.Trace,
            1 => LogLevel.Debug,
            2 => LogLevel.Information,
            3 => LogLevel.Warning,
            4 => LogLevel.Error,
            5 => LogLevel.None,
            _ => throw Failure.Usage($"{source}: expected {string.Join(", ", Levels)}, found '{name}'"),
        };
}
