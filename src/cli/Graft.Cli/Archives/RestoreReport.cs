using System.Text.Json;

namespace Graft.Cli;

/// <summary>Lists what a restore does and doesn't bring back besides the data.</summary>
internal sealed class RestoreReport
{
    private readonly List<(string Item, bool IsRestored, string Detail)> _lines = [];
    private readonly HashSet<string> _warnings = new(StringComparer.Ordinal);

    /// <summary>Describes the omitted items that the user expects to be restored, and the risky ones.</summary>
    internal IEnumerable<string> Warnings =>
        _lines
            .Where(line => _warnings.Contains(line.Detail))
            .Select(static line => $"{line.Item}{(line.IsRestored ? "" : " not restored")}: {line.Detail}");

    internal void Include(string item, string detail) => _lines.Add((item, true, detail));

    /// <summary>Includes an item that has a risk, so that even a quiet restore lists it.</summary>
    internal void IncludeWithWarning(string item, string detail)
    {
        Include(item, detail);
        _warnings.Add(detail);
    }

    internal void Omit(string item, string reason) => _lines.Add((item, false, reason));

    /// <summary>Omits an item that the user expects to be restored, so that even a quiet restore lists it.</summary>
    internal void Warn(string item, string reason)
    {
        Omit(item, reason);
        _warnings.Add(reason);
    }

    /// <summary>Formats one line for each item. Items with the same detail share a line.</summary>
    internal string Describe(bool isPlan, bool isQuiet = false) =>
        string.Concat(
            _lines
                .Where(line => !isQuiet || _warnings.Contains(line.Detail))
                .OrderBy(static line => !line.IsRestored)
                .GroupBy(static line => (line.IsRestored, line.Detail), static line => line.Item)
                .Select(items =>
                {
                    string label =
                        !items.Key.IsRestored ? "not restored"
                        : isPlan ? "to restore"
                        : "restored";
                    return $"  {label, -12}  {string.Join(", ", items)}: {PlainText.Of(items.Key.Detail)}\n";
                })
        );

    internal void Write(Utf8JsonWriter json)
    {
        json.WriteStartArray("metadata");
        foreach ((string item, bool isRestored, string detail) in _lines)
        {
            json.WriteStartObject();
            json.WriteString("item", item);
            json.WriteBoolean("restored", isRestored);
            json.WriteString("detail", detail);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
