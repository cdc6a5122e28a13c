namespace Graft.Simulation.Nodes;

/// <summary>The faults and operator actions in a whole-node simulation.</summary>
internal enum NodeFault
{
    /// <summary>A node loses power, so unflushed data may be lost.</summary>
    PowerLoss,

    /// <summary>A node's process is killed. Unflushed writes remain in the page cache.</summary>
    Kill,

    /// <summary>A node dies during a disk call.</summary>
    DieInCall,

    /// <summary>All nodes lose power at once.</summary>
    Blackout,

    /// <summary>A node is stopped gracefully and restarted.</summary>
    Restart,

    /// <summary>A node is suspended for a while.</summary>
    Pause,

    /// <summary>One direction between two hosts is cut for a while.</summary>
    CutOneWay,

    /// <summary>Both directions between two hosts are cut for a while.</summary>
    Cut,

    /// <summary>A node is partitioned from all other nodes for a while.</summary>
    Isolate,

    /// <summary>The connections between two hosts are reset.</summary>
    Reset,

    /// <summary>Data sent in one direction is held, then delivered in a burst.</summary>
    Clog,

    /// <summary>A wall clock jumps.</summary>
    WallJump,

    /// <summary>Leadership is transferred.</summary>
    Transfer,

    /// <summary>A new machine joins.</summary>
    Join,

    /// <summary>A member is removed.</summary>
    Remove,

    /// <summary>A learner becomes a voter.</summary>
    Promote,

    /// <summary>A voter becomes a learner.</summary>
    Demote,

    /// <summary>A member is removed, and a new machine joins as a replacement.</summary>
    Replace,

    /// <summary>
    /// The connections between two hosts become half-open: one side drops them without the other noticing.
    /// </summary>
    HalfOpen,

    /// <summary>
    /// A client is partitioned from all nodes, or only can't receive from them, for up to two session lifetimes and at
    /// most 10 seconds.
    /// </summary>
    CutClient,

    /// <summary>A future disk call fails.</summary>
    DiskError,

    /// <summary>A disk is full for a while.</summary>
    DiskFull,

    /// <summary>A disk stalls for a while: nothing becomes durable, and reads of old entries wait.</summary>
    DiskStall,

    /// <summary>Data is corrupted on the one disk that is designated for corruption.</summary>
    Rot,

    /// <summary>The application asks a node to take a snapshot.</summary>
    Snapshot,

    /// <summary>
    /// A node receives no messages while the other nodes continue, take snapshots and compact their logs.
    /// </summary>
    Overtake,

    /// <summary>Some nodes are down while two new nodes replace all existing members.</summary>
    Turnover,

    /// <summary>Several successive leaders are partitioned from the other nodes, but not from clients.</summary>
    Topple,

    /// <summary>An additional group is created by a single call on one node.</summary>
    CreateGroup,

    /// <summary>An additional group is deleted while in use.</summary>
    DeleteGroup,

    /// <summary>A future commit or checkpoint of an on-disk state fails, and the state machine halts.</summary>
    StateError,

    /// <summary>
    /// An on-disk state is corrupted. The state machine discards the state at the next commit, and halts.
    /// </summary>
    StateRot,
}
