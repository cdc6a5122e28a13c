using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Builds Graft's native cluster report for the console: <c>/api/v1/cluster</c> and the <c>status</c> event.
/// </summary>
internal sealed class ClusterReport(ClusterView cluster)
{
    /// <param name="sample">The evaluation to display.</param>
    /// <param name="showsReports">Whether to describe each member by its own report (<c>scope=all</c>).</param>
    internal JsonObject Of(HealthSample sample, bool showsReports = false)
    {
        (GroupStatus status, IReadOnlyList<MemberReport> known, HealthReport health, _) = sample;
        (MembersView? view, MembersView? pages) = (health.Facts.Default.View, health.Facts.Pages?.View);
        var nodes = new JsonArray();
        int reachable = 0;
        IReadOnlyList<MemberReport>? reports = showsReports ? known : null;
        foreach (Member member in status.Membership.Members)
        {
            MemberReport? report = reports?.FirstOrDefault(each => each.Node == member.Id);
            MemberView? seen =
                reports is null && view is not null && status.Role != Role.Leader && view.Leader == status.Leader
                    ? view.Find(member.Id)
                    : null;
            bool isReachable = report is not null ? report.Known is not null : health.Facts.Find(member.Id)!.IsUp;
            reachable += isReachable && member.Role == MemberRole.Voter ? 1 : 0;
            JsonObject node = OfMember(
                status,
                member,
                isReachable,
                isOfLeader: status.Role == Role.Leader || seen is not null
            );
            node["address"] ??= seen is { Address.Length: > 0 } ? seen.Address : null;
            MemberView? shown = reports is null ? view?.Find(member.Id) : null;
            string? name = shown is { Name.Length: > 0 } ? shown.Name : MemberWatch.NameOf(member.Id, known);
            node["name"] = name;
            AddProgress(node, shown);
            if (pages?.FindProgress(member.Id) is { } replica)
            {
                var application = new JsonObject();
                AddProgress(application, replica);
                node["application"] = application;
            }

            if (isReachable && health.Facts.Groups.Exists(group => group.IsLagging(member.Id)))
            {
                node["lagging"] = true;
            }

            if (report is not null)
            {
                node["address"] ??= AddressOf(member.Id, reports!);
                node["own"] = OwnOf(report);
                node["error"] = report.Failure;
            }

            nodes.Add((JsonNode)node);
        }

        MajorityQuorum quorum = status.Membership.Quorum.Incoming;
        return new JsonObject
        {
            ["observed_by"] = status.Node.ToString(),
            ["cluster"] = cluster.Node.Cluster.ToString(),
            ["leader"] = status.Leader?.ToString(),
            ["term"] = status.Term.Value,
            ["commit"] = status.Commit.Value,
            ["applied"] = status.Applied.Value,
            ["members_index"] = status.Raft?.MembershipIndex.Value ?? 0,
            ["named_databases"] = cluster.Node.NamedGroups.List().Count,
            ["ready"] = status.IsReady,
            ["nodes"] = nodes,
            ["quorum"] = new JsonObject
            {
                ["voters"] = quorum.Voters,
                ["needed"] = quorum.Size,
                ["reachable"] = reachable,
                ["tolerance"] = quorum.Tolerance,
            },
            ["health"] = health.Word,
            ["can_lose"] = health.CanLose,
            ["alarms"] = new JsonArray([.. sample.Problems.Select(AlarmOf)]),
            ["can_write"] = health.CanWrite,
            ["can_write_unblocked"] = health.CanWriteToUnblocked,
            ["explanation"] = status.Explain(),
        };
    }

    /// <summary>Describes the effect of a membership change, or the reason why the change would be rejected.</summary>
    internal static JsonObject Of(MembersPlan plan)
    {
        var warnings = new JsonArray();
        foreach (PlanWarning warning in plan.Warnings)
        {
            warnings.Add((JsonNode)new JsonObject { ["kind"] = warning.Kind.ToString(), ["text"] = warning.Text });
        }

        return new JsonObject
        {
            ["expected"] = plan.Now.Index.Value,
            ["now"] = Of(plan.Now.Membership),
            ["after"] = Of(plan.After),
            ["tolerance_now"] = plan.QuorumNow.Tolerance,
            ["tolerance_after"] = plan.QuorumAfter.Tolerance,
            ["successor"] = plan.Successor?.ToString(),
            ["refusal"] = plan.IsRefused ? plan.Refusal.ToString() : null,
            ["why"] = plan.IsRefused ? plan.Why : null,
            ["warnings"] = warnings,
        };
    }

    internal static JsonObject Of(Condition condition) =>
        new()
        {
            ["id"] = condition.Id,
            ["question"] = Condition.KeyOf(condition.Kind.Question),
            ["state"] = condition.StateKey,
            ["node"] = condition.Node?.ToString(),
            ["reason"] = condition.Reason,
            ["remedy"] = condition.Remedy,
            ["run"] = condition.Command,
        };

    private static JsonObject AlarmOf(HealthProblem problem) =>
        new()
        {
            ["id"] = problem.Key,
            ["level"] = problem.Condition.State == ConditionState.Failing ? "error" : "warning",
            ["what"] = problem.Condition.Reason,
            ["since"] = problem.Since.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
            ["why"] = problem.Remedy,
            ["command"] = problem.Condition.Command is { Length: > 0 } command ? command : null,
        };

    // Adds a member's catch-up progress, which only the leader knows.
    private static void AddProgress(JsonObject node, MemberView? seen)
    {
        if (seen is not null)
        {
            node["match"] ??= seen.Match.Value;
            node["lag"] ??= seen.Lag;
            node["phase"] = seen.Phase.ToString().ToLowerInvariant();
            node["snapshot_bytes"] = seen.SnapshotBytes;
            node["snapshot_total"] = seen.SnapshotTotal;
        }
    }

    // A lagging node may not have the other members' addresses in the local log yet, so look in the members' reports.
    private static string? AddressOf(NodeId node, IReadOnlyList<MemberReport> reports) =>
        reports
            .SelectMany(static report => report.Known?.Addresses ?? [])
            .Where(row => row.Node == node)
            .Select(static row => NodeAddress.Divide(row.Address).Address)
            .FirstOrDefault();

    private static JsonObject? OwnOf(MemberReport report) =>
        report.Known is not { } known
            ? null
            : new JsonObject
            {
                ["leader"] = known.Leader?.ToString(),
                ["term"] = known.Term.Value,
                ["applied"] = known.Applied.Value,
                ["members_index"] = known.MembershipIndex.Value,
                ["name"] = report.Vitals?.Name,
                ["version"] = report.Vitals?.Version,
                ["trouble"] = report.Vitals is { Trouble.Length: > 0 } vitals ? vitals.Trouble : null,
                ["leader_priority"] = report.Vitals?.LeaderPriority,
                ["vitals"] = report.Vitals is null ? null : StatusReport.Of(report.Vitals),
            };

    private static JsonArray Of(Membership membership)
    {
        var members = new JsonArray();
        foreach (Member member in membership.Members)
        {
            members.Add((JsonNode)new JsonObject { ["id"] = member.Id.ToString(), ["role"] = NameOf(member) });
        }

        return members;
    }

    private static string NameOf(Member member) =>
        member.IsWitness ? "witness" : member.Role.ToString().ToLowerInvariant();

    private static MemberStatus? Find(GroupStatus status, NodeId node) =>
        status.Raft?.Members.FirstOrDefault(member => member.Member.Id == node);

    private JsonObject OfMember(GroupStatus status, Member member, bool isReachable, bool isOfLeader)
    {
        bool isSelf = member.Id == status.Node;
        var node = new JsonObject
        {
            ["id"] = member.Id.ToString(),
            ["address"] = cluster.Find(status, member.Id)?.ToString(),
            ["role"] = NameOf(member),
            ["leads"] = status.Leader == member.Id,
            ["reachable"] = isReachable,
            ["source"] =
                isSelf ? "self"
                : isOfLeader ? "leader"
                : "link",
        };
        if (Find(status, member.Id) is { } seen && !isSelf)
        {
            node["match"] = seen.Match.Value;
            node["lag"] = seen.Lag;

            // Omitted for a responsive member, where the value would change on every poll without meaning anything.
            if (seen.IsSilent)
            {
                node["silent_seconds"] = (long)seen.SilentFor.TotalSeconds;
            }
        }

        return node;
    }
}
