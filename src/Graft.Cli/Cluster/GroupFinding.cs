using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>A way in which some Raft groups are worse off than the default group.</summary>
/// <param name="Level">The severity. A failure makes the cluster unhealthy.</param>
/// <param name="Groups">The groups concerned.</param>
/// <param name="Problem">The problem, without the groups.</param>
/// <param name="Advice">The remedy.</param>
/// <param name="Command">A suggested command, without <see cref="SeedList.CommandSuffix"/>.</param>
internal sealed record GroupFinding(
    CheckLevel Level,
    IReadOnlyList<GroupId> Groups,
    string Problem,
    string Advice,
    string Command
)
{
    internal string Text => $"{OtherGroups.Describe(Groups)}: {Problem}";

    /// <summary>
    /// Compares the groups with the default group. Groups with the same problem share a finding, so the number of
    /// findings depends on the number of nodes and not on the number of groups.
    /// </summary>
    internal static List<GroupFinding> Of(MembersView view, OtherGroups groups) =>
        groups.Led.Count + groups.Leaderless.Count == 0 ? [] : Collect(view, groups);

    private static List<GroupFinding> Collect(MembersView view, OtherGroups groups) =>
        [
            .. groups
                .Leaderless.Select(WithoutQuorum)
                .Concat(groups.Led.SelectMany(row => Compare(view, row)))
                .GroupBy(static finding => finding.Problem, StringComparer.Ordinal)
                .Select(static same => same.First() with { Groups = [.. same.SelectMany(static each => each.Groups)] }),
        ];

    private static GroupFinding WithoutQuorum(GroupId id) =>
        new(
            CheckLevel.Fail,
            [id],
            "no leader with a quorum responds, so writes fail",
            "start the nodes that are down, make sure that every node hosts these groups, and check again",
            "graft status"
        );

    private static List<GroupFinding> Compare(MembersView view, OtherGroups.Row row)
    {
        ClusterHealth health = ClusterHealth.Of(row.View);
        List<GroupFinding> findings = health.HasQuorum ? [] : [WithoutQuorum(row.Id)];
        foreach (MemberView member in row.View.Members)
        {
            if (view.Find(member.Node) is not { } known)
            {
                // Use the ID, because a replacement may have the same name and address.
                findings.Add(
                    new GroupFinding(
                        CheckLevel.Fail,
                        [row.Id],
                        $"{member.Node} is still a member, but is not in the default group",
                        "remove the member from the remaining groups",
                        $"graft member remove {member.Node}"
                    )
                );
            }
            else if (member.Member.IsVoter && !row.View.IsUp(member) && (view.IsUp(known) || !known.Member.IsVoter))
            {
                findings.Add(
                    new GroupFinding(
                        CheckLevel.Fail,
                        [row.Id],
                        $"the voter {NodeNames.Unique(view, known)} is not responding",
                        "make sure that the node is running and hosts these groups, and check again",
                        "graft status"
                    )
                );
            }
        }

        // An application may deliberately keep a group on fewer nodes, but one that tolerates no failure is at risk.
        if (findings.Count == 0 && health.CanLose < ClusterHealth.Of(view).CanLose)
        {
            findings.Add(
                new GroupFinding(
                    health.CanLose == 0 ? CheckLevel.Fail : CheckLevel.Warn,
                    [row.Id],
                    $"{health.Up}/{Words.Count(health.Voters, "voter")} up, "
                        + $"tolerates {Words.Count(health.CanLose, "failure")}",
                    "wait for new nodes to join these groups, or add voters to them, and check again",
                    "graft status"
                )
            );
        }

        return findings;
    }
}
