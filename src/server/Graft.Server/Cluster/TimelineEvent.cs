using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Graft.Server;

/// <summary>An event in this node's history.</summary>
/// <param name="Id">The sequence number, one more than the previous event's.</param>
/// <param name="Time">When the event happened, by this node's clock.</param>
/// <param name="Kind">A keyword such as <c>leader</c>, <c>election</c> or <c>lost</c>.</param>
/// <param name="Text">A human-readable description.</param>
internal sealed record TimelineEvent(long Id, DateTimeOffset Time, string Kind, string Text)
{
    /// <summary>The term, or null if irrelevant.</summary>
    internal ulong? Term { get; init; }

    /// <summary>The leader from this event on.</summary>
    internal string? Leader { get; init; }

    /// <summary>
    /// For a start event, when the previous run of the node was last alive. For a lost leader, when the leader was last
    /// heard from.
    /// </summary>
    internal DateTimeOffset? Previous { get; init; }

    internal JsonObject ToJson()
    {
        var json = new JsonObject
        {
            ["id"] = Id,
            ["time"] = TextOf(Time),
            ["kind"] = Kind,
        };
        if (Term is { } term)
        {
            json["term"] = term;
        }

        if (Leader is not null)
        {
            json["leader"] = Leader;
        }

        if (Previous is { } previous)
        {
            json["previous"] = TextOf(previous);
        }

        json["text"] = Text;
        return json;
    }

    /// <returns>Null if the line is incomplete, as after a crash.</returns>
    internal static TimelineEvent? Read(string line)
    {
        try
        {
            using var document = JsonDocument.Parse(line);
            JsonElement root = document.RootElement;
            return new TimelineEvent(
                root.GetProperty("id").GetInt64(),
                root.GetProperty("time").GetDateTimeOffset(),
                root.GetProperty("kind").GetString()!,
                root.GetProperty("text").GetString()!
            )
            {
                Term = root.TryGetProperty("term", out JsonElement term) ? term.GetUInt64() : null,
                Leader = root.TryGetProperty("leader", out JsonElement leader) ? leader.GetString() : null,
                Previous = root.TryGetProperty("previous", out JsonElement last) ? last.GetDateTimeOffset() : null,
            };
        }
        catch (Exception exception)
            when (exception is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static string TextOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
