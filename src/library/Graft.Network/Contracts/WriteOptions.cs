namespace Graft;

/// <summary>Options for a single write.</summary>
public readonly record struct WriteOptions
{
    /// <summary>
    /// The timeout for the whole call, or zero for the group's default. When the timeout expires, the call ends even if
    /// no result has arrived.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The write's session, or zero for none. Without a session, a write that is sent twice may take effect twice.
    /// </summary>
    public ulong Session { get; init; }

    /// <summary>
    /// The write's sequence number within the session. A retry must use the same number. A session remembers 1,024
    /// numbers; a write with an older number is not executed, and the outcome of earlier attempts is unknown.
    /// </summary>
    public ulong Sequence { get; init; }

    /// <summary>
    /// Acknowledges that the caller has the results of all sequence numbers below this one, so the group may discard
    /// them.
    /// </summary>
    public ulong AnsweredBelow { get; init; }

    /// <summary>
    /// Whether to fail with <see cref="RejectReason.NotLeader"/> instead of forwarding the write to the leader.
    /// </summary>
    public bool IsLocalOnly { get; init; }

    /// <summary>
    /// Like <c>IsLocalOnly</c>, but the write is also not held until a leader is elected. For writes that are
    /// meaningful only under the current leadership.
    /// </summary>
    internal bool IsNeverHeld { get; init; }

    /// <summary>
    /// Identifies the request if the command doesn't, as with the last command of an upload. Zero leaves that to the
    /// leader. All attempts of a request must have the same value, or zero.
    /// </summary>
    internal ulong RequestDigest { get; init; }

    /// <summary>The command contract of the node that serialized the command, if the log doesn't record it.</summary>
    internal byte[]? WriterContract { get; init; }

    /// <summary>The pair that the write belongs to, or null. Requires <see cref="IsNeverHeld"/>.</summary>
    internal WritePair? Pair { get; init; }

    /// <summary>Whether this is the second write of its pair, which must be submitted right after the first.</summary>
    internal bool IsSecond { get; init; }
}
