using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats the state of the <c>graft run</c> application for <c>graft status</c>.</summary>
internal static class ProgramText
{
    private const string Details = "run graft doctor for details";

    /// <summary>
    /// Formats where the application is running, and each machine's problems. Empty if there is none.
    /// </summary>
    internal static string Lines(MembersView view, MemberHealth vitals)
    {
        if (vitals.Program is not { } verdict)
        {
            return "";
        }

        string problems = "";
        string active = "";
        foreach (MemberView member in view.Members)
        {
            if (vitals.Find(member.Node) is { } own)
            {
                active = ReferenceEquals(own, verdict.Active) ? NodeNames.Name(member) : active;
                problems += ProblemsOf(NodeNames.Name(member), own);
            }
        }

        return $"application {PlainText.Of(verdict.Name)} "
            + (vitals.IsProgramUnknown ? "may be running on a node that sent no report" : verdict.Describe(active))
            + (vitals.IsProgramMoving(view) ? ", and is about to move to the leader" : "")
            + (verdict.Restarts > 0 ? $"   {Words.Count(verdict.Restarts, "restart")}" : "")
            + (verdict.State is ProgramState.Standby or ProgramState.Waiting ? $"; {Details}" : "")
            + $"\n{problems}";
    }

    /// <summary>Adds the application's state to the result of <c>--check</c>.</summary>
    /// <param name="cluster">The result without the application, which starts with its severity.</param>
    /// <param name="verdict">The application's state, or null if there is no application.</param>
    internal static string Check(string cluster, ProgramVerdict? verdict)
    {
        if (verdict is null || verdict.IsHealthy)
        {
            return verdict?.UnreplicatedFiles is > 0 and long count
                ? $"{cluster}; {Words.Count(count, "file")} with data that may not be replicated"
                : cluster;
        }

        string key = verdict.State == ProgramState.Up ? "files-failing" : verdict.Key;
        bool isTransient =
            verdict is { HasFileProblem: false, State: ProgramState.Starting or ProgramState.Maintenance };
        string severity =
            isTransient && !cluster.StartsWith("CRITICAL ", StringComparison.Ordinal) ? "WARNING" : "CRITICAL";
        string rest = cluster[(cluster.IndexOf(' ', StringComparison.Ordinal) + 1)..];
        return $"{severity} application-{key}: {rest}"
            + (rest.Contains(Details, StringComparison.Ordinal) ? "" : $" ({Details})");
    }

    /// <summary>Writes the cluster's <c>application</c> object, if there is an application.</summary>
    internal static void WriteJson(Utf8JsonWriter json, MembersView view, MemberHealth vitals)
    {
        if (vitals.Program is { } verdict)
        {
            bool isMoving = vitals.IsProgramMoving(view);
            json.WriteStartObject("application");
            json.WriteString("name", verdict.Name);
            json.WriteString("state", vitals.ProgramKey);
            json.WriteString("node", verdict.Active?.Name);
            json.WriteBoolean("healthy", verdict.IsHealthy && !isMoving);
            if (isMoving)
            {
                json.WriteBoolean("moving", true);
            }

            json.WriteNumber("restarts", verdict.Restarts);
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

    /// <summary>Describes a machine's recent failures, such as "failed 3 times on ann, last 5s ago".</summary>
    internal static string Failures(string machine, NodeVitals own) =>
        $"failed {(own.ProgramFailures == 1 ? "once" : $"{own.ProgramFailures} times")} on {machine}, "
        + $"{(own.ProgramFailures == 1 ? "" : "last ")}{Durations.Roughly(own.ProgramFailedAgo ?? default)} ago";

    private static string ProblemsOf(string machine, NodeVitals own) =>
        (own.ProgramFailures > 0 ? $"{Failures(machine, own)}: {PlainText.Of(own.ProgramFailure)}\n" : "")
        + (
            own.ProgramFileProblem.Length > 0
                ? $"{machine} can't replicate the application's files: {PlainText.Of(own.ProgramFileProblem)}\n"
                : ""
        );
}
