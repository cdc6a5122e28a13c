namespace Graft.Simulation.Nodes;

/// <summary>The kinds of data loss that one machine suffers while all others are intact.</summary>
internal enum NodeLoss
{
    /// <summary>All log files are lost.</summary>
    Log,

    /// <summary>Some bytes of the newest log segment are corrupted.</summary>
    Scratch,

    /// <summary>
    /// The whole data directory is lost. The machine joins as a new node, and the old node is removed from the cluster.
    /// </summary>
    Directory,

    /// <summary>
    /// The directory is replaced by an older copy, losing all later writes. The other nodes detect this, and the
    /// machine joins as a new node.
    /// </summary>
    Present,
}
