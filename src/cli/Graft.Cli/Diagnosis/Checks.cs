using System.Text;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>An ordered list of check results, printable as text or JSON.</summary>
internal sealed class Checks
{
    private const int Width = 78;
    private readonly List<Check> _all = [];
    private readonly List<Condition> _conditions = [];

    /// <summary>The text of each warning and failure.</summary>
    internal IEnumerable<string> Problems =>
        _all.Where(static check => check.Level != CheckLevel.Ok).Select(static check => check.Text);

    internal int Count(CheckLevel level) => _all.Count(check => check.Level == level);

    internal void Add(CheckLevel level, string text, string advice = "", string run = "") =>
        _all.Add(new Check(level, text.TrimEnd('.'), advice, run));

    /// <summary>Adds health conditions. An unknown condition counts as a failure.</summary>
    internal void Add(IEnumerable<Condition> conditions)
    {
        foreach (Condition condition in conditions)
        {
            CheckLevel level =
                condition.FailsCheck ? CheckLevel.Fail
                : condition.State == ConditionState.Warning ? CheckLevel.Warn
                : CheckLevel.Ok;
            Add(level, condition.Reason, condition.Remedy, condition.Command);
            _conditions.Add(condition);
        }
    }

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartArray("checks");
        foreach (Check check in _all)
        {
            json.WriteStartObject();
            json.WriteString("level", check.Level.ToString().ToLowerInvariant());
            json.WriteString("text", check.Text);
            if (check.Advice.Length > 0)
            {
                json.WriteString("advice", check.Advice);
            }

            if (check.Run.Length > 0)
            {
                json.WriteString("run", check.Run);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (_conditions.Count > 0)
        {
            ConditionText.WriteJson(json, _conditions);
        }
    }

    public override string ToString()
    {
        var text = new StringBuilder();
        foreach (Check check in _all)
        {
            string lead = check.Level switch
            {
                CheckLevel.Ok => "  ok    ",
                CheckLevel.Warn => "  warn  ",
                _ => "  FAIL  ",
            };
            Wrap(text, lead, check.Text);
            if (check.Advice.Length > 0)
            {
                Wrap(text, "          ", check.Advice);
            }

            // Don't wrap commands, so that they can be pasted.
            text.Append(check.Run.Length > 0 ? $"          run: {check.Run}\n" : "");
        }

        return text.ToString();
    }

    private static void Wrap(StringBuilder text, string lead, string sentence)
    {
        foreach (string line in Words.Wrap(sentence, Width - lead.Length))
        {
            text.Append(lead).Append(line).Append('\n');
            lead = new string(' ', lead.Length);
        }
    }
}
