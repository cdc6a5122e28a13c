using System.Text.Json;

namespace Graft.Cli;

/// <summary>Formats the running work for <c>graft status</c>.</summary>
internal static class ActivityText
{
    private const int RowsMax = 10;
    private const int SqlLengthMax = 60;

    internal static string Lines(ClusterActivity? activity)
    {
        if (activity is null)
        {
            return "";
        }

        // The cause of a queue must not be hidden behind its waiters or behind old, idle transactions.
        IEnumerable<JsonElement> shown = activity
            .Entries.OrderBy(static entry =>
                Field(entry, "kind") == "write" || Field(entry, "state") == "holding lock" ? 0 : 1
            )
            .Take(RowsMax);
        int count = activity.Entries.Count;
        return (
                count == 0
                    ? ""
                    : $"\n{TextTable.Of(["id", "node", "kind", "user", ">age", "state", "sql"], shown.Select(Row))}"
            )
            + (count > RowsMax ? $"and {count - RowsMax} more; graft status --json lists all\n" : "")
            + (activity.Gap.Length > 0 ? $"the list of running work is incomplete: {activity.Gap}\n" : "");
    }

    internal static void WriteJson(Utf8JsonWriter json, ClusterActivity? activity)
    {
        if (activity is null)
        {
            return;
        }

        json.WriteBoolean("activityIncomplete", activity.Gap.Length > 0);
        json.WriteStartArray("activity");
        foreach (JsonElement entry in activity.Entries)
        {
            json.WriteStartObject();
            WriteFields(json, entry);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    internal static void WriteFields(Utf8JsonWriter json, JsonElement entry)
    {
        foreach (JsonProperty member in entry.EnumerateObject())
        {
            json.WritePropertyName(member.Name is "age" or "blocking" ? $"{member.Name}Seconds" : member.Name);
            member.Value.WriteTo(json);
        }
    }

    internal static string Field(JsonElement entry, string name) =>
        entry.GetProperty(name).GetString() is { Length: > 0 } text ? text : "-";

    private static IReadOnlyList<string> Row(JsonElement entry)
    {
        string sql = string.Join(
            ' ',
            Field(entry, "sql").Split(default(char[]), StringSplitOptions.RemoveEmptyEntries)
        );
        string start = string.Concat(sql.EnumerateRunes().Take(SqlLengthMax));
        return
        [
            Field(entry, "id"),
            Field(entry, "node"),
            Field(entry, "kind")
                + (entry.TryGetProperty("database", out JsonElement database) ? $" in {database}" : ""),
            entry.TryGetProperty("application", out JsonElement name) && name.GetString() is { Length: > 0 } application
                ? $"{Field(entry, "user")} ({application})"
                : Field(entry, "user"),
            Durations.Roughly(TimeSpan.FromSeconds(entry.GetProperty("age").GetDouble())),
            Field(entry, "state"),
            start.Length < sql.Length ? $"{start}..." : sql,
        ];
    }
}
