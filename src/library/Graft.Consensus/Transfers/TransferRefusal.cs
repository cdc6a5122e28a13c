namespace Graft.Consensus;

/// <summary>The reason why a leadership transfer was rejected. A rejected transfer has no effect.</summary>
public enum TransferRefusal : byte
{
    /// <summary>The transfer was started.</summary>
    None,

    /// <summary>This node is not the leader.</summary>
    NotLeader,

    /// <summary>The core stopped after a storage failure.</summary>
    Stopped,

    /// <summary>Another transfer is in progress, or its result has not been reported yet.</summary>
    InProgress,

    /// <summary>The target is not a voter that stores payloads, or the target's log contains only headers.</summary>
    NotEligible,

    /// <summary>The target is this node, which is already the leader.</summary>
    AlreadyLeader,

    /// <summary>
    /// No suitable successor was found. Either the leader is the only eligible voter, or the target (without a target,
    /// the best candidate) has not responded recently or has a state machine that is halted or far behind.
    /// </summary>
    NobodyEligible,
}
