using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is thrown when the node's data directory is stale, or is a copy of a running member's directory.
/// The node stops serving requests, and the directory is refused at every later start. Empty the directory and add the
/// node as a new member or, if a majority of the voters is outdated or lost, recover from quorum loss.
/// </summary>
public sealed class OutdatedDirectoryException : GraftException
{
    private const string SeparateCluster =
        "To create a separate cluster with the same data, take a backup with 'graft backup', and restore it into a "
        + "new cluster.";

    internal OutdatedDirectoryException(NodeId by, string message)
        : base(message) => By = by;

    /// <summary>
    /// Gets the node that detected the problem. This is the node's own ID if it found its original running, or if the
    /// ID of the detecting node is unknown.
    /// </summary>
    public NodeId By { get; }

    internal static OutdatedDirectoryException Stale(NodeId by, string evidence) =>
        new(
            by,
            $"The data directory of this node is outdated: {evidence} "
                + "Either an old copy of the directory was restored, a copy is running alongside the original, or "
                + "the disk has lost fsynced data. The node has forgotten votes and acknowledgments, and could undo "
                + "committed writes, so don't delete the file 'outdated'. If a majority of the voters still works, "
                + "replace this node. Empty the directory and add the node as a new member. If a majority is outdated "
                + "or lost, as after restoring the volumes one at a time, keep every directory, stop all nodes, and "
                + $"recover from quorum loss: see 'graft help quorum-loss'. {SeparateCluster}"
        );

    internal static OutdatedDirectoryException Copied(NodeId by, string details) =>
        new(
            by,
            $"The data directory of this node is a copy of a running member's directory: {details} A copy belongs to "
                + $"the original's cluster, and would change that cluster's data. {SeparateCluster} To add a member, "
                + "start it with an empty directory. To move a member, stop it first, and then copy its directory."
        );
}
