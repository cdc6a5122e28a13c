namespace Graft;

/// <summary>Specifies how a node entered the cluster at this start.</summary>
public enum NodeOrigin
{
    /// <summary>
    /// The data directory already belonged to the cluster, so <see cref="NodeOptions.Found"/> and
    /// <see cref="NodeOptions.Join"/> were not needed.
    /// </summary>
    Known,

    /// <summary>The node bootstrapped the cluster.</summary>
    Founded,

    /// <summary>The node joined the cluster.</summary>
    Joined,

    /// <summary>
    /// The data directory belonged to the cluster, but a member or the directory itself reports that the node has since
    /// been removed (<see cref="GraftNode.Removed"/>). The node is idle. Returning as a new member requires an empty
    /// directory and <see cref="NodeOptions.Join"/>. To return as the same member, the node must be added again by a
    /// current member.
    /// </summary>
    Removed,
}
