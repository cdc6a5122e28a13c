namespace Graft.Consensus;

/// <summary>The flags of a message. The numeric values are part of the wire format.</summary>
[Flags]
public enum MessageFlags : byte
{
    /// <summary>No flags.</summary>
    None = 0,

    /// <summary>The vote was granted, the append accepted, or the read index confirmed.</summary>
    Granted = 1,

    /// <summary>
    /// In a RequestVote: the previous leader asked the candidate to campaign, so voters ignore leader stickiness
    /// (thesis §3.10). This is safe because that leader revoked its lease first. In a TimeoutNow: the leader has
    /// stepped down, so the receiver campaigns even if the logs don't match. In a HeartbeatReply or a granted
    /// AppendEntriesReply: the follower's state machine has halted, so the follower should not be chosen as a transfer
    /// target. In a Heartbeat: the leader's state machine has halted. A stalled disk is reported in the same way.
    /// </summary>
    Transfer = 2,

    /// <summary>The receiver is a witness, so the host sends headers and configurations but no payloads.</summary>
    HeadersOnly = 4,

    /// <summary>
    /// The core does not know the sizes of the entries in this range. The host sends as many as fit in
    /// <see cref="Message.Bytes"/>, at least one, and reports the result with <see cref="RaftCore.ReportSent"/>.
    /// </summary>
    HostClips = 8,

    /// <summary>
    /// In a ReadIndex: the requester accepts a read index based on the leader's lease. In the reply: the lease was
    /// used.
    /// </summary>
    Lease = 16,

    /// <summary>
    /// In a Heartbeat: requests quiescence, after which no heartbeats are sent until there is activity. In the reply:
    /// the follower has quiesced.
    /// </summary>
    Rest = 32,
}
