using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The health that each cluster member reports for itself.</summary>
/// <param name="All">The members that responded.</param>
internal sealed record MemberHealth(IReadOnlyList<MemberHealth.Row> All)
{
    internal static readonly MemberHealth None = new([]);

    /// <summary>The <see cref="Unreported"/> members that have also stopped responding to the leader.</summary>
    internal IReadOnlyList<MemberView> Silent { get; init; } = [];

    /// <summary>The members that are up, and without whose reports the cluster's health is unknown.</summary>
    internal IReadOnlyList<MemberView> Unreported { get; init; } = [];

    /// <summary>The application's other Raft groups, if they were queried.</summary>
    internal OtherGroups Groups { get; init; } = OtherGroups.None;

    /// <summary>The running work; null if no member has reported any.</summary>
    internal ClusterActivity? Activity { get; init; }

    /// <summary>Why the query for <see cref="Groups"/> failed, or null if it didn't.</summary>
    internal string? WhyGroupsUnknown { get; init; }

    /// <summary>The view of the page group's leader under <c>graft run</c>, or null.</summary>
    internal MembersView? Pages { get; init; }

    /// <summary>Whether <see cref="Lagging"/> may be incomplete, because a leader didn't respond.</summary>
    internal bool IsLagUnknown { get; init; }

    /// <summary>The groups in which a voter is up but hasn't caught up.</summary>
    internal IReadOnlyList<GroupFacts> Lagging { get; init; } = [];

    /// <summary>Whether information that could reveal a problem is missing.</summary>
    internal bool IsIncomplete => IsLagUnknown || Unreported.Count > 0;

    /// <summary>Describes the missing information if <see cref="IsIncomplete"/> is true.</summary>
    internal string Gap =>
        Unreported.Count == 0
            ? ReplicationProgress.LagUnknown
            : $"no health report from {string.Join(", ", Unreported.Select(NodeNames.Name))}";

    /// <summary>Whether the queries waited or failed in a way that a failure in the meantime would explain.</summary>
    internal bool MayBeOutdated => Lagging.Count > 0 || IsIncomplete || Program is { Active: null };

    /// <summary>
    /// The age of the latest backup, by the clock of the node that recorded it, or null if no backup is known.
    /// </summary>
    internal TimeSpan? BackupAge => BackupRules.FindAge(Nodes);

    /// <summary>The state of the archive, according to the members that responded.</summary>
    internal ArchiveVerdict Archive => ArchiveVerdict.Of(Nodes);

    /// <summary>The state of the <c>graft run</c> application, or null if there is none.</summary>
    internal ProgramVerdict? Program => ProgramVerdict.Of(Nodes);

    private List<NodeVitals> Nodes
    {
        get
        {
            var nodes = new List<NodeVitals>();
            foreach (Row row in All)
            {
                nodes.Add(row.Vitals);
            }

            return nodes;
        }
    }

    internal NodeVitals? Find(NodeId node)
    {
        foreach (Row row in All)
        {
            if (row.Node == node)
            {
                return row.Vitals;
            }
        }

        return null;
    }

    /// <summary>Returns whether a quorum of voters is up, not counting the <see cref="Silent"/> ones.</summary>
    internal bool HasQuorum(MembersView view) =>
        VoterCount.Of(view) is var health
        && health.Up - Silent.Count(static member => member.Member.IsVoter) >= health.Needed;

    internal bool IsLagging(NodeId node) => Lagging.Any(group => group.IsLagging(node));

    /// <summary>Gives each member its highest lag in any group.</summary>
    internal MembersView WithHighestLag(MembersView view) =>
        Groups.Led.Aggregate(view.WithLagOf(Pages), static (merged, row) => merged.WithLagOf(row.View));

    /// <param name="Node">The member.</param>
    /// <param name="Vitals">The health that the member reported.</param>
    internal sealed record Row(NodeId Node, NodeVitals Vitals);
}
