using System.Text;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>Formats failures for output.</summary>
internal static class FailureText
{
    // The wrap column, at which the code on the first line is right-aligned. Suggested commands are not wrapped.
    private const int Width = 78;

    internal static string NameOf(FailureCode code) =>
        code switch
        {
            FailureCode.Error => "error",
            FailureCode.Usage => "usage",
            FailureCode.Unreachable => "unreachable",
            FailureCode.Auth => "auth",
            FailureCode.NoQuorum => "no-quorum",
            FailureCode.Refused => "refused",
            FailureCode.Sql => "sql",
            FailureCode.Findings => "findings",
            FailureCode.UnknownOutcome => "unknown-outcome",
            FailureCode.Incompatible => "incompatible",
            FailureCode.Incomplete => "incomplete",
            FailureCode.Interrupted => "interrupted",
        };

    /// <summary>
    /// Formats a failure for users: the message and code, details, outcome and hints. Ends with a newline.
    /// </summary>
    /// <param name="failure">The failure.</param>
    /// <param name="name">The name that graft was invoked as, for suggested commands.</param>
    internal static string ForPeople(Failure failure, string name = "graft")
    {
        failure = TokenMask.Apply(failure);
        string code = $"[{NameOf(failure.Code)}]";
        string[] head = [.. Words.Wrap($"error: {failure.Message}", Width - 1 - code.Length)];
        var text = new StringBuilder(head[0])
            .Append(' ', Math.Max(1, Width - head[0].Length - code.Length))
            .Append(code)
            .Append('\n');
        foreach (string line in head.Skip(1))
        {
            text.Append("  ").Append(line).Append('\n');
        }

        foreach (string fact in failure.Facts)
        {
            text.Append("  ").AppendJoin("\n    ", WrapFact(fact, Width - 4)).Append('\n');
        }

        if (Describe(failure.Outcome) is { } outcome)
        {
            text.Append("  outcome: ").Append(outcome).Append('\n');
        }

        string lead = "  try: ";
        foreach (string hint in failure.Hints)
        {
            text.Append(lead)
                .Append(hint.StartsWith("graft ", StringComparison.Ordinal) ? name + hint["graft".Length..] : hint)
                .Append('\n');
            lead = "       ";
        }

        // Sanitize the text, which contains names, SQL and messages from other nodes.
        return PlainText.Of(text.ToString());
    }

    /// <summary>Formats a failure for scripts, as one newline-terminated line of JSON.</summary>
    internal static string ForScripts(Failure failure) =>
        JsonText.Of(json =>
        {
            failure = TokenMask.Apply(failure);
            json.WriteStartObject();
            json.WriteStartObject("error");
            json.WriteString("code", NameOf(failure.Code));
            json.WriteString("message", failure.Message);
            if (failure.Outcome != Outcome.None)
            {
                json.WriteString(
                    "outcome",
                    failure.Outcome switch
                    {
                        Outcome.NotApplied => "not-applied",
                        Outcome.Partial or Outcome.PossiblyPartial => "partial",
                        _ => "unknown",
                    }
                );
            }

            json.WriteBoolean("retryable", failure.IsRetryable);
            WriteLines(json, "facts", failure.Facts);
            WriteLines(json, "hints", failure.Hints);
            json.WriteEndObject();
            json.WriteEndObject();
        });

    // A fact may end with a command. The command stays on one line, so that the user can copy it.
    private static List<string> WrapFact(string fact, int width)
    {
        int colon = fact.LastIndexOf(": graft ", StringComparison.Ordinal);
        if (colon < 0)
        {
            return [.. Words.Wrap(fact, width)];
        }

        List<string> lines = [.. Words.Wrap(fact[..(colon + 1)], width)];
        string command = fact[(colon + 2)..];
        if (lines[^1].Length + 1 + command.Length <= width)
        {
            lines[^1] += $" {command}";
        }
        else
        {
            lines.Add(command);
        }

        return lines;
    }

    private static void WriteLines(Utf8JsonWriter json, string name, IReadOnlyCollection<string> lines)
    {
        if (lines.Count > 0)
        {
            json.WriteStartArray(name);
            foreach (string line in lines)
            {
                json.WriteStringValue(line);
            }

            json.WriteEndArray();
        }
    }

    private static string? Describe(Outcome outcome) =>
        outcome switch
        {
            Outcome.NotApplied => "NOT applied",
            Outcome.Partial => "PARTIAL - successful statements were applied, unless rolled back",
            Outcome.PossiblyPartial => "possibly PARTIAL - check the data before you retry",
            Outcome.Unknown => "UNKNOWN - the request may have been applied, or may still be",
            _ => null,
        };
}
