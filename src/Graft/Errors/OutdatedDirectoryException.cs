using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is thrown when the node's data directory is a stale copy: another node knows that this node had
/// progressed further. The node stops serving requests. Empty the directory and add the node as a new member.
/// </summary>
public sealed class OutdatedDirectoryException : GraftException
{
    internal OutdatedDirectoryException(NodeId by, string what)
        : base(
            $"The data directory of this node is older than what {by} has heard from it. {what} An old copy was put back, a copy runs beside the original, or the disk has lost what "
                + "it had confirmed. The node no longer knows what it has voted for and acknowledged, and could undo confirmed writes. Empty the directory and let the node join as a new one. "
                + "Only if a majority of the nodes is lost, keep this directory: a recovery may need it."
        ) => By = by;

    /// <summary>Gets the node that detected the stale directory.</summary>
    public NodeId By { get; }
}
