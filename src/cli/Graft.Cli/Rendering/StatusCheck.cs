using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The result of <c>graft status --check</c>.</summary>
/// <param name="HasPassed">Whether no condition is failing or unknown.</param>
/// <param name="Summary">One line that starts with OK, WARNING or CRITICAL.</param>
internal sealed record StatusCheck(bool HasPassed, string Summary)
{
    /// <summary>Formats a line whose labels, such as <c>archive-failing</c>, monitoring scripts match.</summary>
    internal static StatusCheck Of(HealthReport health)
    {
        string word = health.WordOf(static each => !IsOfArchive(each) && !IsOfApplication(each));
        string? archive = word is "HEALTHY" or "UNKNOWN" ? LabelArchive(health) : null;
        string? application = LabelApplication(health);
        string? label = archive ?? (word == "HEALTHY" ? null : KeyOf(word));
        bool isCritical =
            word is not ("HEALTHY" or "DEGRADED" or "UNKNOWN")
            || health.Fails(QuorumRules.LaggingQuorum)
            || health.Fails(QuorumRules.Unwritable)
            || health.Fails(ApplicationRules.Files)
            || archive == "archive-failing"
            || application is not (null or "starting" or "maintenance" or "moving");
        IEnumerable<string> notes = health
            .Conditions.Select(each => archive is not null && IsOfArchive(each) ? null : NoteOf(each))
            .OfType<string>()
            .Distinct(StringComparer.Ordinal);
        bool hasDetails =
            archive is not null
            || application is not (null or "moving")
            || health.Conditions.Any(static each =>
                each.Groups.Count > 0 || each.IsLimitedToDatabases || ClusterHealth.IsMemberError(each)
            );
        string severity = isCritical ? "CRITICAL" : "WARNING";
        return new StatusCheck(
            health.Passes,
            $"{(health.Passes ? "OK" : severity)} "
                + (application is null ? "" : $"application-{application}: ")
                + (label is null ? "" : $"{label}: ")
                + ClusterHealth.Detail(health, showsTolerance: word == "HEALTHY")
                + string.Concat(notes.Select(static note => $"; {note.ReplaceLineEndings(" ")}"))
                + (hasDetails ? $" ({Condition.SeeDoctor})" : "")
        );
    }

    /// <summary>Returns the form of a verdict that scripts compare against, such as <c>no-quorum</c>.</summary>
    internal static string KeyOf(string word) => word.ToLowerInvariant().Replace(' ', '-');

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject("check");
        json.WriteBoolean("passed", HasPassed);
        json.WriteString("summary", Summary);
        json.WriteEndObject();
    }

    private static bool IsOfArchive(Condition condition) =>
        condition.Id.StartsWith("archive", StringComparison.Ordinal);

    private static bool IsOfApplication(Condition condition) =>
        condition.State == ConditionState.Failing && ApplicationRules.Rules.Kinds.Contains(condition.Kind);

    private static string? LabelArchive(HealthReport health) =>
        health.Conditions.Any(static each => IsOfArchive(each) && each.State == ConditionState.Failing)
            ? "archive-failing"
        : health.Conditions.Any(static each => IsOfArchive(each) && each.FailsCheck) ? "archive-unverified"
        : null;

    private static string? LabelApplication(HealthReport health) =>
        !health.Conditions.Any(IsOfApplication) ? null
        : health.Fails(ApplicationRules.Application) ? ProgramVerdict.Of(health.Facts.Vitals)!.Key
        : health.Fails(ApplicationRules.Files) ? "files-failing"
        : "moving";

    // Returns null for a condition that a label or a count already shows, or that is too minor for this line.
    private static string? NoteOf(Condition condition) =>
        condition.Summary is { } summary ? summary
        : condition.Kind == ArchiveRules.Unverified ? "the archive is not verified"
        : condition.Kind == ApplicationRules.Aside ? condition.Reason
        : !condition.FailsCheck ? null
        : IsOfArchive(condition) && condition.State == ConditionState.Failing ? "the archive is failing"
        : condition.Kind == ApplicationRules.Files ? condition.Remedy.TrimEnd('.')
        : IsOfApplication(condition)
        || QuorumRules.Kinds.Contains(condition.Kind)
        || condition.Kind == MemberRules.Down
        || condition.Kind == StateRules.Trouble
            ? null
        : condition.Reason;
}
