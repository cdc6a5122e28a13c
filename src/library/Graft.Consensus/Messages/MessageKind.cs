namespace Graft.Consensus;

/// <summary>The message types of the protocol. Those from thesis Figure 3.1 keep their names.</summary>
public enum MessageKind : byte
{
    /// <summary>No message: the default value.</summary>
    None,

    /// <summary>
    /// Asks whether the receiver would vote for the sender in the next term. Changes no state on the receiver (thesis
    /// §9.6).
    /// </summary>
    PreVote,

    /// <summary>The reply to a <see cref="PreVote"/>.</summary>
    PreVoteReply,

    /// <summary>Requests a vote in the message's term (thesis §3.4).</summary>
    RequestVote,

    /// <summary>The reply to a <see cref="RequestVote"/>.</summary>
    RequestVoteReply,

    /// <summary>Replicates entries that follow an entry common to both logs (thesis §3.5).</summary>
    AppendEntries,

    /// <summary>
    /// The reply to <see cref="AppendEntries"/>: the durable match index, or a hint where the logs may match.
    /// </summary>
    AppendEntriesReply,

    /// <summary>
    /// Asserts that the sender is still leader. It implies nothing about the log, so its reply never acknowledges
    /// entries.
    /// </summary>
    Heartbeat,

    /// <summary>The reply to a <see cref="Heartbeat"/>.</summary>
    HeartbeatReply,

    /// <summary>
    /// Offers a snapshot to a follower that needs compacted entries. The data is transferred separately (thesis §5).
    /// </summary>
    InstallSnapshot,

    /// <summary>The reply to an <see cref="InstallSnapshot"/>, with the transfer progress.</summary>
    InstallSnapshotReply,

    /// <summary>Instructs the receiver to campaign immediately (thesis §3.10).</summary>
    TimeoutNow,

    /// <summary>A follower's request for the index that a linearizable read must wait for (thesis §6.4).</summary>
    ReadIndex,

    /// <summary>The reply to a <see cref="ReadIndex"/>.</summary>
    ReadIndexReply,
}
