using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Builds Graft's native cluster report for the console: <c>/api/v1/cluster</c> and the <c>status</c> event.
/// </summary>
internal sealed class ClusterReport(ClusterView cluster)
{
    /// <param name="status">This node's view of the group.</param>
    /// <param name="evidence">The leaders' views and the members' reports.</param>
    /// <param name="showsReports">Whether to describe each member by its own report (<c>scope=all</c>).</param>
    internal JsonObject Of(GroupStatus status, HealthEvidence evidence, bool showsReports = false)
    {
        (MembersView? view, MembersView? pages) = (evidence.Group?.View, evidence.Pages?.View);
        var nodes = new JsonArray();
        int reachable = 0;
        IReadOnlyList<MemberReport> known = evidence.Reports;
        IReadOnlyList<MemberReport>? reports = showsReports ? known : null;
        List<SeenMember> all = [];
        foreach (Member member in status.Membership.Members)
        {
            MemberReport? report = reports?.FirstOrDefault(each => each.Node == member.Id);
            MemberView? seen =
                reports is null && view is not null && status.Role != Role.Leader && view.Leader == status.Leader
                    ? view.Find(member.Id)
                    : null;
            bool isReachable = report is not null
                ? report.Known is not null
                : IsReachable(status, member.Id)
                    || seen is { IsReachable: true }
                    || (
                        (status.Leader is null || view is null)
                        && known.Any(each => each.Node == member.Id && each.Known is not null)
                    );

            // A frozen node's connections stay open.
            isReachable &=
                member.Id == status.Node
                || (view?.Find(member.Id)?.IsReachable != false && pages?.Find(member.Id)?.IsReachable != false)
                || MemberWatch.HasReported(member.Id, known);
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
            ulong? lag = (ulong?)node["lag"];
            if (pages?.FindProgress(member.Id) is { } replica)
            {
                var application = new JsonObject();
                AddProgress(application, replica);
                node["application"] = application;
                lag = Math.Max(lag ?? 0, replica.Lag);
            }

            bool isLagging = isReachable && evidence.IsLagging(member);
            if (isLagging)
            {
                node["lagging"] = true;
            }

            all.Add(
                new SeenMember(
                    member,
                    name ?? (string?)node["address"] ?? member.Id.ToString(),
                    isReachable,
                    lag,
                    (long?)node["silent_seconds"] is { } silent ? TimeSpan.FromSeconds(silent) : null,
                    isLagging
                )
            );
            if (report is not null)
            {
                node["address"] ??= AddressOf(member.Id, reports!);
                node["own"] = OwnOf(report);
                node["error"] = report.Failure;
            }

            nodes.Add((JsonNode)node);
        }

        MajorityQuorum quorum = status.Membership.Quorum.Incoming;
        bool lacksReplica =
            all.Exists(static member => member.IsLagging)
            || (view is not null && pages?.HasVoterOutside(status.Membership) == true);
        int spare = lacksReplica ? evidence.CountPossibleSpares(all) : reachable - quorum.Size;
        string? gap = status.Leader is null ? null : evidence.FindGap(all);
        int canLose = status.Leader is null ? 0 : Math.Min(spare, evidence.CountVerifiedSpares(all));
        return new JsonObject
        {
            ["observed_by"] = status.Node.ToString(),
            ["cluster"] = cluster.Node.Cluster.ToString(),
            ["leader"] = status.Leader?.ToString(),
            ["term"] = status.Term.Value,
            ["commit"] = status.Commit.Value,
            ["applied"] = status.Applied.Value,
            ["members_index"] = status.Raft?.MembershipIndex.Value ?? 0,
            ["ready"] = status.IsReady,
            ["nodes"] = nodes,
            ["quorum"] = new JsonObject
            {
                ["voters"] = quorum.Voters,
                ["needed"] = quorum.Size,
                ["reachable"] = reachable,
                ["tolerance"] = quorum.Tolerance,
            },
            ["health"] = FindProblem(status, known, quorum, reachable, lacksReplica)
                ?? (gap is null ? "HEALTHY" : "UNKNOWN"),
            ["can_lose"] = Math.Max(0, canLose),
            ["alarms"] = new JsonArray([
                .. cluster.Alarms.Of(status, all, evidence, spare, gap).Select(static alarm => alarm.ToJson()),
            ]),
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

    // Uses the same labels as graft status.
    private static string? FindProblem(
        GroupStatus status,
        IReadOnlyList<MemberReport> reports,
        MajorityQuorum quorum,
        int reachable,
        bool lacksReplica
    ) =>
        status.Leader is null || (status.Role == Role.Leader && reachable < quorum.Size)
            ? reachable < quorum.Size
                ? "NO QUORUM"
                : "NO LEADER"
            : reports.Count > 0
            && reports.All(static report => report.Vitals is null or { IsHalted: true })
            && reports.Any(static report => report.Vitals is { IsHalted: true })
                ? "HALTED"
                : reachable < quorum.Voters || lacksReplica
                    ? "DEGRADED"
                    : reports.Any(static report =>
                        report.Vitals is { Trouble.Length: > 0 } or { IsDiskFull: true } or { BlockingWork.Length: > 0 }
                    )
                        ? "DEGRADED"
                        : null;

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

    // The leader hears from all members. A follower knows only about itself and directly connected peers.
    private bool IsReachable(GroupStatus status, NodeId node) =>
        cluster.IsReachable(status, node) || Find(status, node) is { IsSilent: false };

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
