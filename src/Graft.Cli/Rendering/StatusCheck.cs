using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The result of <c>graft status --check</c>, from which its text, JSON and exit code all derive.</summary>
/// <param name="Summary">One line that starts with OK, WARNING or CRITICAL.</param>
internal sealed record StatusCheck(string Summary)
{
    private const string Ok = "OK ";

    internal bool HasPassed => Summary.StartsWith(Ok, StringComparison.Ordinal);

    internal static StatusCheck Of(LeaderlessView view) => new(StatusText.Check(ClusterHealth.Of(view)));

    internal static StatusCheck Of(MembersView view, MemberHealth vitals)
    {
        string line = ProgramText.Check(
            StatusText.Check(ClusterHealth.Of(view, vitals), vitals.Archive),
            vitals.IsProgramUnknown ? null : vitals.Program
        );
        if (vitals.IsProgramMoving(view) && line.StartsWith(Ok, StringComparison.Ordinal))
        {
            line = $"WARNING application-moving: {line[Ok.Length..]}";
        }

        line += vitals.IsIncomplete ? $"; {vitals.Gap}" : "";
        line += string.Concat(vitals.DescribeLagging(view).Select(static text => $"; {text}"));
        if (GroupFinding.Of(view, vitals.Groups) is { Count: > 0 } findings)
        {
            line += string.Concat(findings.Select(static finding => $"; {finding.Text}"));
            line += " (run graft doctor for details)";
        }

        return new StatusCheck(line);
    }

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject("check");
        json.WriteBoolean("passed", HasPassed);
        json.WriteString("summary", Summary);
        json.WriteEndObject();
    }
}
