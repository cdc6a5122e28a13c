namespace Graft;

/// <summary>The reason that a call was rejected. The values are part of the wire format.</summary>
/// <remarks>
/// The rejected call itself had no effect. With <see cref="SessionExpired"/> and <see cref="AnswerForgotten"/>, the
/// outcome of an earlier call with the same sequence number is unknown. A leadership transfer that fails with
/// <see cref="TransferFailed"/> or <see cref="Stopping"/> may have been started.
/// </remarks>
public enum RejectReason : byte
{
    /// <summary>The call was not rejected. In a failure response, this means that the outcome is unknown.</summary>
    None = 0,

    /// <summary>This node is not the leader, or is transferring leadership, and the call was not forwarded.</summary>
    NotLeader = 1,

    /// <summary>No leader became known before the deadline.</summary>
    NoLeader = 2,

    /// <summary>The node is at capacity. Retry after a delay.</summary>
    Overloaded = 3,

    /// <summary>The command exceeds the group's size limit, or the result exceeds the size limit of a call.</summary>
    TooLarge = 4,

    /// <summary>The disk is full. Reads still work, and writes resume once there is space.</summary>
    DiskFull = 5,

    /// <summary>The node is stopping, or has stopped.</summary>
    Stopping = 6,

    /// <summary>
    /// A different entry was committed at the command's index, because the leader was deposed before replicating the
    /// command, or because the command was lost in a quorum loss. For a read, the entry that the read had to see was
    /// lost.
    /// </summary>
    Superseded = 7,

    /// <summary>The session has expired or was closed. Its earlier writes may or may not have been applied.</summary>
    SessionExpired = 8,

    /// <summary>
    /// The deadline passed before the command was appended to the log, or before a read-only call was served.
    /// </summary>
    TimedOut = 9,

    /// <summary>The call needs this node's state machine, which has halted.</summary>
    ApplyHalted = 10,

    /// <summary>
    /// The caller fenced off the command (see <c>WriteForm.Fence</c>) before it was applied, so the command will never
    /// be applied.
    /// </summary>
    Fenced = 11,

    /// <summary>The group does not exist on this node.</summary>
    NoSuchGroup = 12,

    /// <summary>
    /// The sequence number is older than those that the session remembers, so the outcome and result are unknown.
    /// Callers receive an <see cref="UnknownOutcomeException"/>.
    /// </summary>
    AnswerForgotten = 14,

    /// <summary>The membership change was refused. The message gives the reason.</summary>
    MembersRefused = 15,

    /// <summary>Leadership did not pass to the target. The message names the leader.</summary>
    TransferFailed = 16,

    /// <summary>
    /// The responding node belongs to a different cluster than intended. The message names that cluster.
    /// </summary>
    OtherCluster = 17,

    /// <summary>This node has been removed from the group. Call a current member instead.</summary>
    Removed = 18,

    /// <summary>
    /// There is no leader, and too few voters are reachable to elect one. The message names the unreachable voters.
    /// </summary>
    NoQuorum = 19,

    /// <summary>The caller is not authenticated or lacks a permission. The message gives details.</summary>
    Unauthorized = 20,

    /// <summary>The request to skip an entry was refused. The message gives the reason.</summary>
    SkipRefused = 21,

    /// <summary>
    /// A different request has used the write's session and sequence number, so no attempt of this write was applied.
    /// Don't retry it with that number, and don't resolve the number, whose result is that of the other request.
    /// </summary>
    KeyReused = 22,

    /// <summary>The node cannot interpret the request.</summary>
    Malformed = 13,
}
