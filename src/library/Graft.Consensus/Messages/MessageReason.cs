namespace Graft.Consensus;

/// <summary>
/// The reason why a request was not granted. Most reasons only inform the requester, but some change how the reply is
/// handled.
/// </summary>
public enum MessageReason : byte
{
    /// <summary>The request was granted.</summary>
    None,

    /// <summary>The requester's term is older than the responder's.</summary>
    TermBehind,

    /// <summary>The voter has already voted for another node in this term, or knows the term's leader.</summary>
    VoteGiven,

    /// <summary>The candidate's log is less up to date than the voter's (thesis §3.6.1).</summary>
    LogBehind,

    /// <summary>
    /// The voter is the leader, or heard from one or restarted less than an election timeout ago (thesis §4.2.3).
    /// </summary>
    LeaderAlive,

    /// <summary>
    /// The voter lost entries that it may have acknowledged. Until those entries are recovered, it votes only for
    /// candidates known to have them.
    /// </summary>
    Repairing,

    /// <summary>
    /// The candidate has been removed: it is not in the configuration that the voter knows to be committed.
    /// </summary>
    NotMember,

    /// <summary>The entry before the range isn't in the follower's log.</summary>
    LogMismatch,

    /// <summary>The message was addressed to an earlier incarnation of this node.</summary>
    OtherIncarnation,

    /// <summary>The responder is not the leader.</summary>
    NotLeader,

    /// <summary>Too many reads are already pending.</summary>
    Overloaded,

    /// <summary>The snapshot is being fetched. <see cref="Message.Bytes"/> gives the progress.</summary>
    Receiving,

    /// <summary>
    /// Full entries were sent to a headers-only log, or the reverse, because the receiver used to be the other kind of
    /// member. The receiver needs a new ID and an empty disk.
    /// </summary>
    OtherLogKind,
}
