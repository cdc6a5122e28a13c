using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is thrown when the node's data directory is a stale copy: another node knows that this node had
/// progressed further. The node stops serving requests. Empty the directory and add the node as a new member.
/// </summary>
public sealed class OutdatedDirectoryException : GraftException
{
    internal OutdatedDirectoryException(NodeId by, string details)
        : base(
            $"The data directory of this node is outdated: {by} has already seen a newer state of this node. {details} "
                + "Either an old copy of the directory was restored, a copy is running alongside the original, or "
                + "the disk has lost fsynced data. The node has forgotten votes and acknowledgments, and could undo "
                + "committed writes. Empty the directory and add the node as a new member. Keep the directory only "
                + "if a majority of the nodes is lost, because a recovery may need it."
        ) => By = by;

    /// <summary>Gets the node that detected the stale directory.</summary>
    public NodeId By { get; }
}
