namespace Graft;

/// <summary>What keeps a node from serving a group, from being promoted in it, and from leading it.</summary>
internal enum Impairment
{
    None,
    Halted,
    Restoring,
    Repairing,
    DiskStalled,

    /// <summary>The leader applies nothing, although another voter has applied more.</summary>
    StateStalled,

    /// <summary>A witness has stood in for this voter, so committed entries have too few copies.</summary>
    MissingCopy,
    LogBehind,
    StateBehind,
}
