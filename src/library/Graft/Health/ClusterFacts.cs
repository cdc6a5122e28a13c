using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The input of <see cref="HealthReport.Evaluate"/>, collected by a node or by the command line.</summary>
/// <param name="Membership">The default group's configuration.</param>
/// <param name="Members">Every member of that configuration.</param>
/// <param name="Default">The default group.</param>
internal sealed record ClusterFacts(Membership Membership, IReadOnlyList<MemberFacts> Members, GroupFacts Default)
{
    /// <summary>Whether the observer follows a leader, although <see cref="Default"/> has no view.</summary>
    internal bool HearsLeader { get; init; }

    /// <summary>The page group under <c>graft run</c>, or null if none is expected to exist.</summary>
    internal GroupFacts? Pages { get; init; }

    /// <summary>The application's other groups.</summary>
    internal IReadOnlyList<GroupFacts> Others { get; init; } = [];

    /// <summary>Returns the name of a group's database, if the observer knows it.</summary>
    internal Func<GroupId, string?>? FindGroupName { get; init; }

    /// <summary>Why <see cref="Others"/> couldn't be listed, or null if they were.</summary>
    internal string? WhyGroupsUnknown { get; init; }

    /// <summary>The number of leaders that the observer has seen in the last ten minutes.</summary>
    internal int RecentElections { get; init; }

    /// <summary>For how long the cluster is known to have existed, or null if the observer doesn't know.</summary>
    internal TimeSpan? Age { get; init; }

    /// <summary>The maximum age of the last backup, or null if backups aren't expected.</summary>
    internal TimeSpan? BackupAgeMax { get; init; } = TimeSpan.FromDays(2);

    /// <summary>The release to which the operator may want to upgrade, or empty.</summary>
    internal string OfferedVersion { get; init; } = "";

    /// <summary>Whether the observer lists steps that the operator must take before that upgrade.</summary>
    internal bool HasUpgradeSteps { get; init; }

    /// <summary>The text that points a suggested command at this cluster, such as <c> -c host:port</c>.</summary>
    internal string CommandSuffix { get; init; } = "";

    internal List<GroupFacts> Groups => Pages is null ? [Default, .. Others] : [Default, Pages, .. Others];

    /// <summary>The members that sent a report.</summary>
    internal List<Report> Reports
    {
        get
        {
            var reports = new List<Report>();
            foreach (MemberFacts member in Members)
            {
                if (member.Vitals is { } vitals)
                {
                    reports.Add(new Report(member, vitals));
                }
            }

            return reports;
        }
    }

    internal List<NodeVitals> Vitals => Reports.ConvertAll(static report => report.Vitals);

    /// <summary>Whether the cluster runs a <c>graft run</c> application.</summary>
    internal bool HasProgram => Members.Any(static member => member.Vitals?.Program.Length > 0);

    internal bool HasNamedDatabases =>
        Others.Any(static group => GroupNames.IsAssigned(group.Id)) || DatabaseTotals.AreReported(Vitals);

    /// <summary>Combines the leaders' views with what an observer has seen itself. All observers use this.</summary>
    /// <param name="membership">The default group's configuration.</param>
    /// <param name="first">The default group.</param>
    /// <param name="pages">The page group, or null.</param>
    /// <param name="observe">Returns a member's facts, in which "up" means that it responds to the observer.</param>
    internal static ClusterFacts Derive(
        Membership membership,
        GroupFacts first,
        GroupFacts? pages,
        Func<Member, MemberFacts> observe
    )
    {
        var members = new List<MemberFacts>();
        foreach (Member each in membership.Members)
        {
            MemberFacts member = observe(each);
            if (first.View is { } view && view.Find(each.Id) is { } seen)
            {
                // Either group's leader may be the first to notice a frozen node.
                bool isUp = member.IsUp
                    ? seen.IsReachable || view.IsUp(seen)
                    : view.IsUp(seen) && pages?.View?.Find(each.Id)?.IsReachable != false;
                member = member with { Name = MemberText.Name(seen), IsUp = isUp };
                if (isUp && each.IsVoter && !view.IsUp(seen))
                {
                    // A new leader hasn't heard from this voter yet.
                    first = first with { Unverified = [.. first.Unverified, each.Id] };
                }
            }

            members.Add(member);
        }

        return new ClusterFacts(membership, members, first) { Pages = pages };
    }

    internal MemberFacts? Find(NodeId node) => Members.FirstOrDefault(member => member.Id == node);

    /// <summary>A member and its report.</summary>
    internal sealed record Report(MemberFacts Member, NodeVitals Vitals);
}
