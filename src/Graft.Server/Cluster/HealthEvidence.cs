using Graft.Consensus;

namespace Graft.Server;

/// <summary>The information from other nodes on which a report of the cluster's health is based.</summary>
/// <param name="Group">The default group's progress, or null if its leader didn't respond.</param>
/// <param name="Pages">The page group's progress under <c>graft run</c>, or null.</param>
/// <param name="Reports">The members' own reports.</param>
internal sealed record HealthEvidence(GroupProgress? Group, GroupProgress? Pages, IReadOnlyList<MemberReport> Reports)
{
    internal const string PageLagUnknown =
        "the replication lag of the application's data is unknown; retry on a node that replicates that data";

    private bool LacksPages => Pages is null && Reports.Any(static report => report.Vitals?.Program.Length > 0);

    /// <summary>Queries the groups' leaders while a query for the members' reports is running.</summary>
    internal static async Task<HealthEvidence> CollectAsync(
        ClusterView cluster,
        Task<IReadOnlyList<MemberReport>> reports
    )
    {
        Task<GroupProgress?> pages = cluster.PageLeader.GetAsync().AsTask();
        return new HealthEvidence(await cluster.Leader.GetAsync(), await pages, await reports);
    }

    /// <summary>Returns whether a member is a voter that is known to lag in either group.</summary>
    /// <remarks>The views are cached, so a member that has only just been promoted doesn't count.</remarks>
    internal bool IsLagging(Member member) =>
        member is { Role: MemberRole.Voter, IsWitness: false }
        && Group?.View.Find(member.Id) is { Member.IsVoter: true }
        && (Group.IsLagging(member.Id) || Pages?.IsLagging(member.Id) == true);

    /// <summary>Describes the information that is missing to call the cluster healthy, or returns null.</summary>
    internal string? FindGap(IEnumerable<SeenMember> members) =>
        Group is null ? "the leader didn't report the members' progress"
        : LacksPages ? PageLagUnknown
        : members
            .Where(static member => member is { Member.IsVoter: true, IsReachable: true })
            .Select(FindGap)
            .FirstOrDefault(static gap => gap is not null);

    /// <summary>Counts the voters beyond a quorum that are known to be ready, in the weaker group.</summary>
    internal int CountVerifiedSpares(IReadOnlyList<SeenMember> members) =>
        Group is null || LacksPages
            ? 0
            : CountSpares(members, (group, voter) =>
                group.IsUpToDate(voter.Member.Id) && MemberWatch.HasReported(voter.Member.Id, Reports)
            );

    /// <summary>Counts the voters beyond a quorum that aren't known to lag. Requires <see cref="Group"/>.</summary>
    internal int CountPossibleSpares(IReadOnlyList<SeenMember> members) =>
        CountSpares(members, static (group, voter) => !(voter.IsLagging && group.IsLagging(voter.Member.Id)));

    // A new machine doesn't vote in the page group yet, so each group has its own quorum.
    private int CountSpares(IReadOnlyList<SeenMember> members, Func<GroupProgress, SeenMember, bool> isReady) =>
        new[] { Group, Pages }
            .OfType<GroupProgress>()
            .Min(group =>
                group.View.CountSpareVoters(node =>
                    members.Any(member => member.Member.Id == node && member.IsReachable && isReady(group, member))
                )
            );

    private string? FindGap(SeenMember voter)
    {
        NodeId node = voter.Member.Id;
        bool isUpToDate = Group!.IsUpToDate(node) && (voter.Member.IsWitness || Pages?.IsUpToDate(node) != false);
        return !MemberWatch.HasReported(node, Reports) ? $"{voter.Called} didn't send a health report to this node"
            : !isUpToDate && !voter.IsLagging ? $"{voter.Called} hasn't acknowledged the latest entries yet"
            : null;
    }
}
