using System.Globalization;
using System.Text.Json;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A log entry for display, read from a data directory or reported by a node.</summary>
/// <param name="Index">The log index.</param>
/// <param name="Term">The term in which the entry was appended.</param>
/// <param name="Kind">The entry type, as a single word.</param>
/// <param name="Bytes">The entry's size.</param>
/// <param name="Time">The timestamp, or null if the entry has none.</param>
/// <param name="Text">A description of the content.</param>
internal sealed record LogRow(ulong Index, ulong Term, string Kind, long Bytes, DateTimeOffset? Time, string Text)
{
    // The remainder of 80 columns after index, term, kind and size.
    private const int SummaryWidth = 44;

    /// <summary>Whether the entry had no effect. Only a running node knows that.</summary>
    private bool IsVoid { get; init; }

    internal static LogRow Of(StoredEntry entry) =>
        new(
            entry.Id.Index.Value,
            entry.Id.Term.Value,
            entry.Kind.ToString().ToLowerInvariant(),
            entry.Payload.Length,
            EntryText.TimeOf(entry.Kind, entry.Payload),
            EntryText.Describe(entry.Kind, entry.Payload, SqlWire.Describe)
        );

    /// <summary>Parses an entry returned by <c>/api/v1/log</c>.</summary>
    internal static LogRow Of(JsonElement entry) =>
        new(
            entry.GetProperty("index").GetUInt64(),
            entry.GetProperty("term").GetUInt64(),
            entry.GetProperty("kind").GetString()!.ToLowerInvariant(),
            entry.TryGetProperty("bytes", out JsonElement bytes) ? bytes.GetInt64() : 0,
            entry.TryGetProperty("time", out JsonElement time) ? time.GetDateTimeOffset() : null,
            entry.TryGetProperty("text", out JsonElement text) ? text.GetString()! : ""
        )
        {
            IsVoid = entry.TryGetProperty("void", out JsonElement isVoid) && isVoid.GetBoolean(),
        };

    internal bool Has(string? text) => text is null || Text.Contains(text, StringComparison.OrdinalIgnoreCase);

    /// <summary>Formats entries as a table.</summary>
    internal static string Table(Invocation run, IEnumerable<LogRow> entries) =>
        run.Shape.Of(
            [">index", ">term", "kind", ">bytes", "summary"],
            entries.Select(entry =>
                (IReadOnlyList<string>)
                    [
                        Words.Number(entry.Index),
                        entry.Term.ToString(CultureInfo.InvariantCulture),
                        entry.ShownKind,
                        Words.Number(entry.Bytes),
                        run.Format == OutputFormat.Table ? entry.Short : entry.Text,
                    ]
            )
        );

    /// <summary>Formats the entry as one line of a stream.</summary>
    internal string Line(bool isJson) =>
        isJson
            ? JsonText.OfKind("LogEntry", WriteFields)
            : string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Words.Number(Index), 10}  {Term, 4}  {ShownKind, -10}  {Short}"
                )
                .TrimEnd() + "\n";

    /// <summary>Formats the entry in full.</summary>
    internal string Whole(bool isJson)
    {
        string time = Time?.ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture) ?? "-";
        string kind = IsVoid ? $"{Kind} (void: committed, but without effect on any node)" : Kind;
        return isJson
            ? Line(isJson)
            : $"index  {Words.Number(Index)}\nterm   {Term}\nkind   {kind}\ntime   {time}\nbytes  "
                + $"{Words.Number(Bytes)}\n\n{TextTable.Clean(Text).Replace("\\n", "\n", StringComparison.Ordinal)}\n";
    }

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        WriteFields(json);
        json.WriteEndObject();
    }

    private string ShownKind => IsVoid ? "void" : Kind;

    // The text on one line, truncated to fit.
    private string Short
    {
        get
        {
            string text = string.Join(' ', Text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
            return text.Length <= SummaryWidth
                ? TextTable.Clean(text)
                : $"{TextTable.Clean(text[..(SummaryWidth - 4)])} ...";
        }
    }

    private void WriteFields(Utf8JsonWriter json)
    {
        json.WriteNumber("index", Index);
        json.WriteNumber("term", Term);
        json.WriteString("type", Kind);
        json.WriteNumber("bytes", Bytes);
        if (Time is { } time)
        {
            json.WriteString("time", time.UtcDateTime);
        }

        if (IsVoid)
        {
            json.WriteBoolean("void", value: true);
        }

        json.WriteString("summary", Text);
    }
}
