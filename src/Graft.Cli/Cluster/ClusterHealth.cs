using Graft.Network;

namespace Graft.Cli;

/// <summary>A summary of a cluster's health and remaining fault tolerance.</summary>
/// <param name="Word">
/// HEALTHY, DEGRADED, NO QUORUM, HALTED (no member applies writes), NO LEADER (enough voters respond, but none is
/// elected) or UNKNOWN (no problem was found, but the replication lag or a member's health is unknown).
/// </param>
/// <param name="Voters">The number of voters.</param>
/// <param name="Up">The number of voters that respond.</param>
/// <param name="Needed">The quorum size.</param>
internal readonly record struct ClusterHealth(string Word, int Voters, int Up, int Needed)
{
    internal bool IsHealthy => Word == "HEALTHY";

    /// <summary>The number of additional voters that can fail without stopping writes.</summary>
    internal int CanLose =>
        Math.Clamp(Math.Min(Up - Needed, SpareVoters ?? int.MaxValue), 0, GroupsCanLose ?? int.MaxValue);

    /// <inheritdoc cref="MemberHealth.SpareVoters"/>
    internal int? SpareVoters { get; init; }

    /// <summary>The lowest fault tolerance among the other groups, or null if there are none.</summary>
    internal int? GroupsCanLose { get; init; }

    /// <summary>The number of other groups that have a problem that the default group doesn't have.</summary>
    internal int TroubledGroups { get; init; }

    /// <summary>
    /// The number of members that have stopped applying writes, have diverged, or have a full disk or blocked writes.
    /// </summary>
    internal int Troubled { get; init; }

    /// <summary>Returns whether the leader or the members that are up have changed between two views.</summary>
    internal static bool HasChanged(MembersView before, MembersView? after) =>
        after is null
        || after.Term != before.Term
        || !after
            .Members.Where(after.IsUp)
            .Select(static member => member.Node)
            .SequenceEqual(before.Members.Where(before.IsUp).Select(static member => member.Node));

    /// <summary>Computes the cluster's health, including the state that each member reports.</summary>
    internal static ClusterHealth Of(MembersView view, MemberHealth vitals)
    {
        ClusterHealth health = Of(view, vitals.Groups);
        int troubled = 0;
        bool isAnyWell = false;
        foreach (MemberView member in view.Members)
        {
            NodeVitals? own = vitals.Find(member.Node);
            troubled += own is { Trouble.Length: > 0 } or { IsDiskFull: true } or { BlockingWork.Length: > 0 } ? 1 : 0;
            isAnyWell |= !member.Member.IsWitness && view.IsUp(member) && own is not { IsHalted: true };
        }

        if (vitals.IsIncomplete)
        {
            health = health with { Word = health.IsHealthy ? "UNKNOWN" : health.Word, GroupsCanLose = 0 };
        }

        return troubled + vitals.Lagging.Count == 0 && vitals.SpareVoters is null
            ? health
            : health with
            {
                Troubled = troubled,
                SpareVoters = vitals.SpareVoters,
                Word =
                    !health.HasQuorum || health.Word == "NO LEADER" ? health.Word
                    : isAnyWell ? "DEGRADED"
                    : "HALTED",
            };
    }

    /// <summary>Computes the health of the weakest group. The voter counts are those of the default group.</summary>
    internal static ClusterHealth Of(MembersView view, OtherGroups groups) =>
        groups.Led.Count + groups.Leaderless.Count == 0 ? Of(view) : OfWeakest(view, groups);

    private static ClusterHealth OfWeakest(MembersView view, OtherGroups groups)
    {
        ClusterHealth health = Of(view);
        bool isAnyLeaderless = groups.Leaderless.Count > 0 || groups.Led.Any(static row => !Of(row.View).HasQuorum);
        int troubled = GroupFinding
            .Of(view, groups)
            .Where(static finding => finding.Level == CheckLevel.Fail)
            .SelectMany(static finding => finding.Groups)
            .Distinct()
            .Count();
        return health with
        {
            GroupsCanLose = isAnyLeaderless ? 0 : groups.Led.Min(static row => Of(row.View).CanLose),
            TroubledGroups = troubled,
            Word =
                !health.HasQuorum || troubled == 0 ? health.Word
                : isAnyLeaderless ? "NO LEADER"
                : "DEGRADED",
        };
    }

    /// <summary>Whether a quorum of voters responds.</summary>
    internal bool HasQuorum => Up >= Needed;

    internal static ClusterHealth Of(MembersView view)
    {
        MemberView[] voters = [.. view.Members.Where(member => member.Member.IsVoter)];
        int up = voters.Count(view.IsUp);
        int needed = view.Membership.Quorum.Incoming.Size;
        return new ClusterHealth(
            up == voters.Length ? "HEALTHY"
                : up >= needed ? "DEGRADED"
                : "NO QUORUM",
            voters.Length,
            up,
            needed
        );
    }

    internal static ClusterHealth Of(LeaderlessView view)
    {
        int voters = view.Members.Count(static row => row.Member.IsVoter);
        int up = voters - view.Missing.Count();
        int needed = view.Seen.Membership.Quorum.Incoming.Size;
        return new ClusterHealth(up < needed ? "NO QUORUM" : "NO LEADER", voters, up, needed);
    }

    public override string ToString() =>
        $"{Word}  {Up}/{Words.Count(Voters, "voter")} up, "
        + (Word is "HEALTHY" or "DEGRADED" ? $"tolerates {Words.Count(CanLose, "failure")}" : $"{Needed} needed")
        + Trouble;

    /// <summary>A status line suffix that counts the troubled members and groups, or empty if there are none.</summary>
    internal string Trouble =>
        (Troubled == 0 ? "" : $", {Troubled} reporting errors")
        + (SpareVoters < 0 ? ", writes wait for a lagging voter" : "")
        + (TroubledGroups == 0 ? "" : $", problems in {Words.Count(TroubledGroups, "group")}");
}
