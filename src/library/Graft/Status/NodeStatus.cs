using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The status of a node and its groups at a point in time.</summary>
public sealed record NodeStatus
{
    /// <summary>Gets the node's ID.</summary>
    public required NodeId Node { get; init; }

    /// <summary>Gets the cluster that the node belongs to.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>
    /// Gets the address at which other nodes reach this one: the advertised address, or else the listen address.
    /// </summary>
    public required NodeAddress Address { get; init; }

    /// <summary>
    /// Gets the exception with which the node failed permanently (<see cref="GraftNode.Failed"/>), or null if the node
    /// has not failed.
    /// </summary>
    public required Exception? Failure { get; init; }

    /// <summary>Gets the status of each of the node's groups, ordered by ID.</summary>
    public required ImmutableArray<GroupStatus> Groups { get; init; }

    /// <summary>
    /// Gets the reason that the node has not become ready since it started. Null once the node has had its intended
    /// role and has caught up in every group, and from then on until the node stops. The wording may change.
    /// </summary>
    public string? StartupPending { get; init; }

    /// <summary>
    /// Gets whether the node has completed its startup (<see cref="StartupPending"/>), is not shutting down, and can
    /// serve its groups (<see cref="GroupStatus.IsReady"/>).
    /// </summary>
    /// <remarks>
    /// A group other than the default group is ignored if it has halted on all nodes, or has never had a leader. The
    /// default group's leader may be behind in other groups, so that load alone never makes all nodes unready.
    /// </remarks>
    public bool IsReady =>
        Failure is null
        && StartupPending is null
        && !IsDraining
        && !Groups.IsEmpty
        && Groups.All(group => group.IsReady || group.IsOutOfService || (group.IsOnlyBehind && LeadsCluster));

    /// <summary>Whether the node is shutting down.</summary>
    internal bool IsDraining { get; init; }

    /// <summary>Whether the node is the default group's leader.</summary>
    internal bool LeadsCluster { get; init; }

    /// <summary>
    /// Gets a message about the membership changes that have not reached all groups yet, or an empty string. On the
    /// default group's leader, the message names those groups and the reason.
    /// </summary>
    public string PendingMembershipChange { get; init; } = "";

    /// <summary>
    /// Returns a human-readable description with one line per group: any problems and their remedies, most urgent
    /// first, and the current leader. The wording may change.
    /// </summary>
    public string Explain()
    {
        IEnumerable<string> groups = Groups.Select(static group =>
            $"{(group.DatabaseName is { } name ? $"database {name}" : group.Group)}: {group.Explain()}"
        );
        groups = StartupPending is { } pending ? groups.Append(DatabaseIdText.Replace(pending, FindDatabase)) : groups;
        groups = IsDraining ? groups.Append("The node is shutting down.") : groups;
        groups = PendingMembershipChange.Length > 0 ? groups.Append(PendingMembershipChange) : groups;
        return string.Join(
            Environment.NewLine,
            Failure is { } failure ? groups.Prepend(StatusExplanation.Of(Node, failure)) : groups
        );

        string? FindDatabase(GroupId id) => Groups.FirstOrDefault(group => group.Group == id)?.DatabaseName;
    }
}
