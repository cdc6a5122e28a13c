using System.Globalization;
using System.Text.Json.Nodes;

namespace Graft.Server;

/// <summary>A condition that needs an operator's attention.</summary>
/// <param name="Id">Stays the same for as long as the same condition persists.</param>
/// <param name="IsError">Whether immediate action is needed.</param>
/// <param name="What">A short description, without a final period.</param>
/// <param name="Why">The consequences and the remedy.</param>
/// <param name="Command">A suggested command to run next, or null.</param>
internal sealed record ClusterAlarm(string Id, bool IsError, string What, string Why, string? Command = null)
{
    /// <summary>When the condition began, as far as this node knows.</summary>
    internal DateTimeOffset? Since { get; init; }

    internal JsonObject ToJson() =>
        new()
        {
            ["id"] = Id,
            ["level"] = IsError ? "error" : "warning",
            ["what"] = What,
            ["since"] = Since?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
            ["why"] = Why,
            ["command"] = Command,
        };
}
