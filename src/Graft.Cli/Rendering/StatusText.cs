using System.Globalization;
using System.Text;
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
        string advice =
            HealthFormatter.AddressConflict(view, vitals) is { Length: > 0 } conflict ? conflict
            : HealthFormatter.OtherCluster(view, vitals) is { Length: > 0 } other ? other
            : Advice(view, commandSuffix) is { Length: > 0 } down ? down
            : HealthFormatter.Advice(view, vitals);
        string scope =
            vitals.IsIncomplete ? $" ({vitals.Gap})"
            : vitals.WhyGroupsUnknown is not null ? " (default group only)"
            : "";
        return $"{cluster}  {ClusterHealth.Of(view, vitals)}{scope}\n\n{MembersText.Table(view, vitals, shape)}\n"
            + $"{positions}{HealthFormatter.Of(view, vitals)}{changing}{Lagging(view, vitals)}"
            + $"{Groups(view, vitals, commandSuffix)}{ActivityText.Lines(vitals.Activity)}"
            + $"{ActivityText.Advice(vitals, commandSuffix)}{advice}";
    }

    private static string Lagging(MembersView view, MemberHealth vitals) =>
        string.Concat(vitals.DescribeLagging(view).Select(static text => $"{text}\n"));

    private static string Groups(MembersView view, MemberHealth vitals, string commandSuffix)
    {
        if (vitals.WhyGroupsUnknown is { } reason)
        {
            return $"the state of any other groups is unknown: {reason}\n";
        }

        var text = new StringBuilder();
        foreach (GroupFinding finding in GroupFinding.Of(view, vitals.Groups))
        {
            text.Append($"{finding.Text}\nnext: {finding.Advice}: {finding.Command}{commandSuffix}\n");
        }

        return text.ToString();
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
        return $"{cluster}  {ClusterHealth.Of(view)}\n\n{table}\nwrites are rejected; stale reads still work: "
            + $"graft query --consistency stale{commandSuffix} \"...\"\n{Advice(view, commandSuffix)}";
    }

    /// <summary>Formats the status as one line, for a log or a probe.</summary>
    internal static string Line(DateTimeOffset now, MembersView view, MemberHealth vitals)
    {
        ClusterHealth health = ClusterHealth.Of(view, vitals);
        ulong lag = view.Members.Length == 0 ? 0 : vitals.WithHighestLag(view).Members.Max(member => member.Lag);
        return string.Create(
                CultureInfo.InvariantCulture,
                $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} {health.Word.Replace(' ', '-')} leader={Leader(view)} "
                    + $"term={view.Term.Value} index={(vitals.Pages ?? view).Last.Value} "
                    + $"tolerance={health.CanLose} maxlag={lag}"
            )
            + (vitals.ProgramKey is { } state ? $" application={state}" : "")
            + (vitals.IsProgramMoving(view) ? " moving=true" : "")
            + (vitals.WhyGroupsUnknown is null ? "" : " groups=unknown")
            + (vitals.IsLagUnknown ? " lag=unknown" : "");
    }

    internal static string Line(DateTimeOffset now, LeaderlessView view) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{now.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} {ClusterHealth.Of(view).Word.Replace(' ', '-')} leader=- "
                + $"term={view.Seen.Term.Value} index={view.Seen.Applied.Value} tolerance=0"
        );

    internal static string Check(ClusterHealth health) =>
        health.IsHealthy
            ? $"OK {Detail(health)}"
            : (health is { Word: "DEGRADED" or "UNKNOWN", SpareVoters: not < 0 } ? "WARNING" : "CRITICAL")
                + $" {Key(health)}: "
                + $"{Detail(health)}{(health.Troubled > 0 ? " (run graft doctor for details)" : "")}";

    /// <summary>Formats the result of <c>--check</c> for a cluster that may have an archive.</summary>
    /// <remarks>Nodes that can't verify must not fail the check, because rolling upgrades wait for it.</remarks>
    internal static string Check(ClusterHealth health, ArchiveVerdict archive) =>
        (health.Word is "HEALTHY" or "UNKNOWN", archive.State) switch
        {
            (true, ArchiveState.Failing) =>
                $"CRITICAL archive-failing: {Detail(health)} (run graft doctor for details)",
            (true, ArchiveState.Unverified) =>
                $"WARNING archive-unverified: {Detail(health)} (run graft doctor for details)",
            (_, ArchiveState.Failing) => $"{Check(health)}; the archive is failing",
            (_, ArchiveState.Unverified or ArchiveState.Unverifiable) =>
                $"{Check(health)}; the archive is not verified",
            _ => Check(health),
        };

    internal static string Json(ClusterId cluster, MembersView view, MemberHealth vitals, StatusCheck? check = null) =>
        JsonText.OfKind("ClusterStatus", json =>
        {
            ClusterHealth health = ClusterHealth.Of(view, vitals);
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

            if (GroupFinding.Of(view, vitals.Groups) is { Count: > 0 } findings)
            {
                json.WriteStartArray("groupProblems");
                findings.ForEach(finding => json.WriteStringValue(finding.Text));
                json.WriteEndArray();
            }

            HealthFormatter.WriteJson(json, view, vitals);
            ActivityText.WriteJson(json, vitals.Activity);
            MembersText.WriteJson(json, view, vitals);
        });

    internal static string Json(ClusterId cluster, LeaderlessView view, StatusCheck? check = null) =>
        JsonText.OfKind("ClusterStatus", json =>
        {
            json.WriteString("cluster", cluster.ToString());
            check?.WriteJson(json);
            WriteHealth(json, ClusterHealth.Of(view));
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
        });

    private static void WriteHealth(Utf8JsonWriter json, ClusterHealth health)
    {
        json.WriteString("health", Key(health));
        json.WriteNumber("voters", health.Voters);
        json.WriteNumber("votersUp", health.Up);
        json.WriteNumber("quorum", health.Needed);
    }

    // The health value that scripts compare against, such as "no-quorum".
    private static string Key(ClusterHealth health) => health.Word.ToLowerInvariant().Replace(' ', '-');

    private static string Detail(ClusterHealth health) =>
        $"{health.Up}/{Words.Count(health.Voters, "voter")} up, "
        + (health.IsHealthy ? $"tolerates {Words.Count(health.CanLose, "failure")}" : $"{health.Needed} needed")
        + $"{health.Trouble}";

    private static string Leader(MembersView view) =>
        view.Find(view.Leader) is { } leader ? NodeNames.Name(leader) : view.Leader.ToString();

    internal static string Advice(MembersView view, string commandSuffix = "")
    {
        MemberView? down = view.Members.FirstOrDefault(member => !view.IsUp(member));
        return down is not null && LostMember.Advice(view, down, commandSuffix) is var (text, command)
            ? $"next: {text}: {command}\n"
            : "";
    }

    private static string Advice(LeaderlessView view, string commandSuffix)
    {
        string[] missing = [.. view.Missing.Select(static row => row.DisplayName)];
        return missing.Length == 0
            ? $"next: all voters are reachable, but no leader has been elected: graft doctor{commandSuffix}\n"
            // Members that are unreachable from here may not have lost their data. They may even be serving the cluster
            // without the member that we queried.
            : $"next: check whether {string.Join(" and ", missing)} {(missing.Length == 1 ? "is" : "are")} "
                + "running, possibly at another address: graft help no-quorum\n";
    }
}
