using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats the state of the <c>graft run</c> application for <c>graft status</c>.</summary>
internal static class ProgramText
{
    /// <summary>
    /// Formats where the application is running, and each machine's problems. Empty if there is none.
    /// </summary>
    internal static string Lines(HealthReport health)
    {
        if (ProgramVerdict.Of(health.Facts.Vitals) is not { } verdict)
        {
            return "";
        }

        Condition state = health.Conditions.First(static each => each.Kind == ApplicationRules.Application);
        return "application "
            + PlainText.Of(
                state.State == ConditionState.Unknown
                    ? $"{verdict.Name} may be running on a node that sent no report"
                    : state.Reason
            )
            + (health.Fails(ApplicationRules.Moving) ? ", and is about to move to the leader" : "")
            + (verdict.Restarts > 0 ? $"   {Words.Count(verdict.Restarts, "restart")}" : "")
            + (verdict.State is ProgramState.Standby or ProgramState.Waiting ? $"; {Condition.SeeDoctor}" : "")
            + (
                verdict is { State: ProgramState.Waiting, Active.ProgramNotes: [_, ..] notes }
                    ? $"\n{PlainText.Of(notes.Split('\n')[0])}"
                    : ""
            )
            + $"\n{string.Concat(health.Conditions.Select(ProblemOf))}"
            + (
                TrashRules.DescribeContents(TrashRules.FindReport(health.Facts.Vitals)) is { } trash
                    ? $"trash has {trash}\n"
                    : ""
            );
    }

    /// <summary>Returns the application's state as it appears in JSON, or null if there is no application.</summary>
    internal static string? KeyOf(HealthReport health) =>
        health.Conditions.Any(static each =>
            each.Kind == ApplicationRules.Application && each.State == ConditionState.Unknown
        )
            ? "unknown"
            : ProgramVerdict.Of(health.Facts.Vitals)?.Key;

    /// <summary>Writes the cluster's <c>application</c> object, if there is an application.</summary>
    internal static void WriteJson(Utf8JsonWriter json, HealthReport health)
    {
        if (ProgramVerdict.Of(health.Facts.Vitals) is { } verdict)
        {
            bool isMoving = health.Fails(ApplicationRules.Moving);
            json.WriteStartObject("application");
            json.WriteString("name", verdict.Name);
            json.WriteString("state", KeyOf(health));
            json.WriteString("node", verdict.Active?.Name);
            json.WriteBoolean("healthy", !ApplicationRules.Rules.Kinds.Any(health.Fails));
            if (isMoving)
            {
                json.WriteBoolean("moving", true);
            }

            json.WriteNumber("restarts", verdict.Restarts);
            WriteTrash(json, TrashRules.FindReport(health.Facts.Vitals));
            json.WriteEndObject();
        }
    }

    /// <summary>Writes the health properties of one member's <c>program</c> object.</summary>
    internal static void WriteHealth(Utf8JsonWriter json, NodeVitals own)
    {
        json.WriteString("state", ProgramVerdict.KeyOf(ProgramVerdict.StateOf(own)));
        json.WriteNumber("restarts", own.ProgramRestarts ?? 0);
        json.WriteNumber("consecutiveFailures", own.ProgramFailures ?? 0);
        if (own.ProgramFailedAgo is { } ago)
        {
            json.WriteString("lastFailure", own.ProgramFailure);
            json.WriteNumber("lastFailureAgeSeconds", Math.Floor(ago.TotalSeconds));
        }

        if (own.ProgramPendingBytes is { } pending)
        {
            json.WriteNumber("pendingBytes", pending);
        }

        if (own.ProgramFileProblem.Length > 0)
        {
            json.WriteString("fileProblem", own.ProgramFileProblem);
        }
    }

    private static void WriteTrash(Utf8JsonWriter json, NodeVitals? report)
    {
        if (report is not null)
        {
            json.WriteStartObject("trash");
            json.WriteNumber("files", TrashRules.Files.Number(report) ?? 0);
            json.WriteNumber("bytes", TrashRules.Bytes.Number(report) ?? 0);
            json.WriteNumber("reachSeconds", TrashRules.ReachSeconds.Number(report) ?? 0);
            json.WriteNumber("retentionSeconds", TrashRules.RetentionSeconds.Number(report) ?? 0);
            json.WriteEndObject();
        }
    }

    private static string ProblemOf(Condition condition) =>
        condition.Kind == ApplicationRules.Failed && condition.Member is { Vitals: { } own } member
            ? $"{ApplicationRules.DescribeFailures(member.Name, own)}: {PlainText.Of(condition.Remedy)}\n"
        : condition.Kind == ApplicationRules.Files ? $"{condition.Reason}: {PlainText.Of(condition.Remedy)}\n"
        : "";
}
