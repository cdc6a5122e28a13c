using System.Globalization;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Formats a one-screen summary of a cluster. The <c>commandSuffix</c> parameters take
/// <see cref="SeedList.CommandSuffix"/>, which is appended to suggested commands.
/// </summary>
internal static class StatusText
{
    internal static string ForPeople(
        ClusterId cluster,
        MembersView view,
        MemberHealth vitals,
        TableFormat shape,
        string commandSuffix = ""
    )
    {
        string changing = view.IsChanging ? "a membership change is in progress\n" : "";
        string positions =
            $"term {view.Term.Value}   index {Words.Number((vitals.Pages ?? view).Last.Value)}   membership index "
            + $"{Words.Number(view.Index.Value)}\n";
        if (vitals.Groups.IsListed && vitals.Groups.Ids.Count(GroupNames.IsAssigned) is > 0 and int named)
        {
            positions += $"{Words.Count(named, "named database")} (graft database list)\n";
        }

        HealthReport health = ClusterHealth.Of(view, vitals, commandSuffix);
        string scope =
            health.Conditions.FirstOrDefault(static each => each.Kind == EvidenceRules.Gap)?.Summary is { } gap
                ? $" ({gap})"
            : health.Fails(EvidenceRules.GroupsUnknown) ? " (default group only)"
            : "";
        return $"{cluster}  {ClusterHealth.Headline(health)}{scope}\n\n{MembersText.Table(view, vitals, shape)}\n"
            + $"{positions}{HealthFormatter.Of(view, vitals, health)}{changing}"
            + $"{ActivityText.Lines(vitals.Activity)}{ConditionText.Lines(health)}";
    }

    /// <summary>
    /// Formats the status of a cluster without a leader: which members respond, and how far each has applied.
    /// </summary>
    internal static string ForPeople(
        ClusterId cluster,
        LeaderlessView view,
        TableFormat shape,
        string commandSuffix = ""
    )
    {
        string table = shape.Of(
            ["node", "role", "address", ">term", ">applied", "answers"],
            view.Members.Select(static row =>
                (IReadOnlyList<string>)
                    [
                        row.Name.Length > 0 ? row.Name : row.Member.Id.ToString(),
                        NodeNames.RoleOf(row.Member, null) == "follower" ? "voter" : NodeNames.RoleOf(row.Member, null),
                        row.Address.Length > 0 ? row.Address : "-",
                        row.Answer is { } response ? Words.Number(response.Term.Value) : "-",
                        row.Answer is { } own ? Words.Number(own.Applied.Value) : "-",
                        row.Answer is null ? "no" : "yes",
                    ]
            )
        );
        HealthReport health = ClusterHealth.Of(view, commandSuffix);
        return $"{cluster}  {ClusterHealth.Headline(health)}\n\n{table}\nwrites are rejected; stale reads still work: "
            + $"graft query --consistency stale{commandSuffix} \"...\"\n{ConditionText.Lines(health)}";
    }

    /// <summary>Formats the status as one line, for a log or a probe.</summary>
    internal static string Line(DateTimeOffset now, MembersView view, MemberHealth vitals)
    {
        HealthReport health = ClusterHealth.Of(view, vitals);
        ulong lag = view.Members.Length == 0 ? 0 : vitals.WithHighestLag(view).Members.Max(member => member.Lag);
        return string.Create(
                CultureInfo.InvariantCulture,
                $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} {health.Word.Replace(' ', '-')} leader={Leader(view)} "
                    + $"term={view.Term.Value} index={(vitals.Pages ?? view).Last.Value} "
                    + $"tolerance={health.CanLose} maxlag={lag}"
            )
            + (ProgramText.KeyOf(health) is { } state ? $" application={state}" : "")
            + (health.Fails(ApplicationRules.Moving) ? " moving=true" : "")
            + (vitals.WhyGroupsUnknown is null ? "" : " groups=unknown")
            + (vitals.IsLagUnknown ? " lag=unknown" : "");
    }

    internal static string Line(DateTimeOffset now, LeaderlessView view) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} {ClusterHealth.Of(view).Word.Replace(' ', '-')} leader=- "
                + $"term={view.Seen.Term.Value} index={view.Seen.Applied.Value} tolerance=0"
        );

    internal static string Json(
        ClusterId cluster,
        MembersView view,
        MemberHealth vitals,
        StatusCheck? check = null,
        string commandSuffix = ""
    ) => JsonText.OfKind("ClusterStatus", json =>
        {
            HealthReport health = ClusterHealth.Of(view, vitals, commandSuffix);
            json.WriteString("cluster", cluster.ToString());
            check?.WriteJson(json);
            WriteHealth(json, health);
            json.WriteNumber("canLose", health.CanLose);
            if (vitals.Unreported.Count > 0)
            {
                json.WriteNumber("unreportedMembers", vitals.Unreported.Count);
            }

            if (vitals.IsLagUnknown)
            {
                json.WriteBoolean("lagUnknown", true);
            }

            if (vitals.WhyGroupsUnknown is not null)
            {
                json.WriteBoolean("groupsUnknown", true);
            }

            if (health.Conditions.Where(static each => each.Groups.Count > 0).ToList() is { Count: > 0 } findings)
            {
                json.WriteStartArray("groupProblems");
                findings.ForEach(finding => json.WriteStringValue(finding.Reason));
                json.WriteEndArray();
            }

            HealthFormatter.WriteJson(json, view, vitals, health);
            ActivityText.WriteJson(json, vitals.Activity);
            MembersText.WriteJson(json, view, vitals);
            ConditionText.WriteJson(json, health.Conditions);
        });

    internal static string Json(
        ClusterId cluster,
        LeaderlessView view,
        StatusCheck? check = null,
        string commandSuffix = ""
    ) => JsonText.OfKind("ClusterStatus", json =>
        {
            json.WriteString("cluster", cluster.ToString());
            check?.WriteJson(json);
            HealthReport health = ClusterHealth.Of(view, commandSuffix);
            WriteHealth(json, health);
            json.WriteNumber("term", view.Seen.Term.Value);
            json.WriteNumber("applied", view.Seen.Applied.Value);
            json.WriteStartArray("members");
            foreach (LeaderlessView.Row row in view.Members)
            {
                json.WriteStartObject();
                json.WriteString("id", row.Member.Id.ToString());
                json.WriteString("name", row.Name);
                json.WriteString("address", row.Address);
                json.WriteBoolean("voter", row.Member.IsVoter);
                json.WriteBoolean("reachable", row.Answer is not null);
                if (row.Answer is { } response)
                {
                    json.WriteNumber("term", response.Term.Value);
                    json.WriteNumber("applied", response.Applied.Value);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
            ConditionText.WriteJson(json, health.Conditions);
        });

    private static void WriteHealth(Utf8JsonWriter json, HealthReport health)
    {
        json.WriteString("health", StatusCheck.KeyOf(health.Word));
        json.WriteNumber("voters", health.Voters);
        json.WriteNumber("votersUp", health.Up);
        json.WriteNumber("quorum", health.Needed);
    }

    private static string Leader(MembersView view) =>
        view.Find(view.Leader) is { } leader ? NodeNames.Name(leader) : view.Leader.ToString();
}
