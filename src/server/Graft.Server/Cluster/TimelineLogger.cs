using System.Text.RegularExpressions;
using Graft.Consensus;
using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary>Wraps the node's logger and copies selected log events to the timeline.</summary>
/// <param name="logger">Receives all log events. May be null.</param>
/// <param name="timeline">The timeline.</param>
internal sealed partial class TimelineLogger(ILogger? logger, Timeline timeline) : ILogger
{
    // The event ids are listed in docs/reference/events.md.
    private static readonly Dictionary<int, string> Kinds = new()
    {
        [1101] = "trouble",
        [1102] = "trouble",
        [1201] = "leader",
        [1202] = "stepdown",
        [1203] = "leader",
        [1204] = "lost",
        [1205] = "members",
        [1206] = "snapshot",
        [1207] = "snapshot",
        [1208] = "snapshot",
        [1209] = "trouble",
        [1210] = "trouble",
        [1211] = "trouble",
        [1214] = "trouble",
        [1217] = "trouble",
        [1218] = "trouble",
        [1219] = "transfer",
        [1221] = "election",
        [1302] = "link",
    };

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => logger?.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information || logger?.IsEnabled(logLevel) == true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (logger?.IsEnabled(logLevel) == true)
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
        }

        if (
            Kinds.TryGetValue(eventId.Id, out string? kind)
            && state is IReadOnlyList<KeyValuePair<string, object?>> fields
            && Find(fields, "Group") is null or GroupId { Value: 1 }
        )
        {
            timeline.Add(
                kind,
                Plain(formatter(state, exception)),
                (Find(fields, "Term") as Term?)?.Value,
                kind == "leader" ? (Find(fields, "Leader") ?? Find(fields, "Node"))?.ToString() : null,
                Find(fields, "Silence") is long silence ? TimeSpan.FromMilliseconds(silence) : null
            );
        }
    }

    private static object? Find(IReadOnlyList<KeyValuePair<string, object?>> fields, string name)
    {
        foreach ((string key, object? value) in fields)
        {
            if (key == name)
            {
                return value;
            }
        }

        return null;
    }

    // For display only. Removes the group ID with its preposition, since the timeline covers only the default group,
    // and expands "t7" to "term 7".
    internal static string Plain(string line) => OfTerm().Replace(OfGroup().Replace(line, ""), "term ${number}");

    [GeneratedRegex(@"(,| of| for| in| to)? g1\b", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex OfGroup();

    [GeneratedRegex(@"\bt(?<number>[0-9]+)\b", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex OfTerm();
}
