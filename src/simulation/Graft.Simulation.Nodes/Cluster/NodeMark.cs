namespace Graft.Simulation.Nodes;

/// <summary>
/// Rare events that should occur at least once over many seeds. An event that never occurs is a gap in test coverage.
/// </summary>
/// <remarks>The events that nodes write to their host's log are also counted, by event name.</remarks>
internal enum NodeMark
{
    /// <summary>A write with an unknown outcome turned out to have been applied.</summary>
    UnknownWasDone,

    /// <summary>A write with an unknown outcome turned out not to have been applied.</summary>
    UnknownWasNotDone,

    /// <summary>A client's session had expired when the client returned.</summary>
    SessionExpired,

    /// <summary>A node exited because its disk failed.</summary>
    NodeEndedByDisk,

    /// <summary>A state machine halted because of a failure of the disk that holds its state or snapshot.</summary>
    ApplyHaltedByDisk,

    /// <summary>A node discarded its log at startup, because no valid snapshot covered the entries before it.</summary>
    EntriesLost,

    /// <summary>A disk was replaced because the node identity stored on it was lost or unusable.</summary>
    DiskReplaced,

    /// <summary>A state machine's on-disk state was corrupted.</summary>
    StateRotted,

    /// <summary>A corrupt state was discarded.</summary>
    StateGivenUp,

    /// <summary>A requested leadership transfer returned a result, whether successful or not.</summary>
    HandedOver,

    /// <summary>
    /// A node that was removed while offline, or had no record of the removal, learned of the removal from other nodes.
    /// </summary>
    RemovalLearned,

    /// <summary>
    /// A removed node was notified of its removal while running, or remembered the removal after a restart.
    /// </summary>
    RemovalTold,

    /// <summary>A removed node knew none of the remaining members, and was restarted with their addresses.</summary>
    ClusterShown,

    /// <summary>A group that had been written to was deleted.</summary>
    GroupDeleted,

    /// <summary>A snapshot was installed from another node.</summary>
    SnapshotInstalled,

    /// <summary>A member sent its snapshot to another.</summary>
    SnapshotSent,

    /// <summary>A full disk rejected commands.</summary>
    DiskFull,

    /// <summary>A full disk had free space again.</summary>
    DiskHealed,

    /// <summary>A leader detected that its wall clock was ahead, which prompts it to transfer leadership.</summary>
    ClockIsAhead,

    /// <summary>A majority was intact for the maximum time allowed for an election, and had a leader.</summary>
    MajorityServed,

    /// <summary>A machine lost stored data and recovered the data from the other nodes.</summary>
    LossHealed,

    /// <summary>A subset of the cluster operated without the other nodes, and had all acknowledged writes.</summary>
    PartSufficed,

    /// <summary>A node refused to run on an outdated copy of its data directory.</summary>
    OldCopyRefused,

    /// <summary>A leader was lost while other nodes' disks were full.</summary>
    VoterFull,

    /// <summary>More data was lost than a cluster can tolerate.</summary>
    MajorityLost,

    /// <summary>A cluster was recovered from one node after all others were permanently lost.</summary>
    Recovered,
}
