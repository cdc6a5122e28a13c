using System.Text.Json;

namespace Graft.Cli;

/// <summary>Formats health conditions.</summary>
internal static class ConditionText
{
    /// <summary>Formats the conditions' summaries and next steps, each on a line.</summary>
    internal static string Lines(HealthReport health)
    {
        IEnumerable<string> summaries = health
            .Conditions.Where(static each => each.Summary is not null && each.Kind != EvidenceRules.Gap)
            .Select(static each => $"{each.Summary}\n");
        IEnumerable<string> hints = health
            .Conditions.Where(static each => each.FailsCheck)
            .Concat(health.Conditions)
            .Where(static each => each.Hint.Length > 0)
            .Select(static each => $"next: {each.Hint.Replace("\n", "\n      ", StringComparison.Ordinal)}\n");
        return string.Concat(summaries.Concat(hints).Distinct(StringComparer.Ordinal));
    }

    /// <summary>Formats the reasons of one kind of condition, each on a line.</summary>
    internal static string Reasons(HealthReport health, ConditionKind kind, string suffix = "") =>
        string.Concat(
            health.Conditions.Where(each => each.Kind == kind).Select(each => $"{PlainText.Of(each.Reason)}{suffix}\n")
        );

    /// <summary>Writes the conditions that aren't ok.</summary>
    internal static void WriteJson(Utf8JsonWriter json, IEnumerable<Condition> conditions)
    {
        json.WriteStartArray("conditions");
        foreach (Condition condition in conditions.Where(static each => each.State != ConditionState.Ok))
        {
            json.WriteStartObject();
            json.WriteString("id", condition.Id);
            json.WriteString("question", Condition.KeyOf(condition.Kind.Question));
            json.WriteString("state", condition.StateKey);
            json.WriteString("node", condition.Member?.Name);
            json.WriteString("reason", condition.Reason);
            json.WriteString("remedy", condition.Remedy);
            json.WriteString("run", condition.Command);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
