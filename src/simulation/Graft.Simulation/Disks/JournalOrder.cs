namespace Graft.Simulation.Disks;

/// <summary>
/// Determines which subsets of the pending metadata can survive a power loss. In both modes, any subset of the data can
/// survive.
/// </summary>
internal enum JournalOrder
{
    /// <summary>
    /// A prefix of each directory's name changes and of each file's length changes survives, and a move between
    /// directories never loses both names. Models a journaling file system such as ext4.
    /// </summary>
    Ordered,

    /// <summary>
    /// Any subset can survive. No real file system is known to be this weak, but the code under test should not need
    /// more.
    /// </summary>
    Adversarial,
}
