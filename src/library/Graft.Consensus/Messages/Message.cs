namespace Graft.Consensus;

/// <summary>
/// A Raft message between two cores. This is a value type, so sending and receiving allocate nothing.
/// </summary>
/// <remarks>
/// <para>
/// Every message specifies the receiver and the incarnations of both nodes, and takes effect only if the cluster,
/// receiver and incarnations match. A reply identifies its request (<see cref="Sequence"/>, <see cref="Round"/>). Late
/// replies to earlier attempts have caused a dozen bugs in other Raft implementations; here they are dropped in one
/// place.
/// </para>
/// <para>
/// All entries in one append have the same term, so a log with many terms needs one pipelined message per term. In
/// exchange, the consistency check only compares two runs of entries, and a message has a fixed size.
/// </para>
/// <para>The fields used by each message kind:</para>
/// <code>
/// PreVote, RequestVote     Term (requested), Entry (the candidate's last), Sequence (campaign), Transfer
/// PreVoteReply, ...Reply   Term, Granted, Reason, Sequence
/// AppendEntries            Term, Entry (before the range), Last, EntriesTerm, Commit, Round, Sequence, Bytes,
///                          Membership
/// AppendEntriesReply       Term, Granted: Last (durable and matching), Commit (*), Transfer (halted);
///                          else Entry (hint), Last (rejected previous index); Round, Sequence
/// Heartbeat                Term, Commit (capped at the receiver's match index), Round, Rest
/// HeartbeatReply           Term, Round (zero: a quiesced follower woke up), Commit (*), Rest, Transfer (halted)
/// InstallSnapshot          Term, Snapshot, Round
/// InstallSnapshotReply     Term, Reason, Entry (the snapshot's last), Bytes (received so far), Round
/// TimeoutNow               Term, Last (the leader's last), Transfer (the leader has stepped down)
/// ReadIndex                Term, Sequence (the requester's batch number), Lease
/// ReadIndexReply           Term, Granted: Last (read index), Commit; else Reason; Sequence, Lease (if used)
/// (*) the first committed entry that the follower has not applied; zero if there is none or none is reported
/// </code>
/// </remarks>
public readonly record struct Message
{
    /// <summary>The message kind.</summary>
    public required MessageKind Kind { get; init; }

    /// <summary>The message flags.</summary>
    public MessageFlags Flags { get; init; }

    /// <summary>In a reply, the reason why the request was not granted.</summary>
    public MessageReason Reason { get; init; }

    /// <summary>The cluster of both nodes.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The sender.</summary>
    public required NodeId From { get; init; }

    /// <summary>The receiver.</summary>
    public required NodeId To { get; init; }

    /// <summary>The sender's incarnation.</summary>
    public required Incarnation FromIncarnation { get; init; }

    /// <summary>
    /// The receiver's incarnation as known to the sender, or <see cref="Incarnation.Unknown"/> to address any
    /// incarnation.
    /// </summary>
    public Incarnation ToIncarnation { get; init; }

    /// <summary>The sender's term. In PreVote, RequestVote and a granted PreVoteReply, the requested term.</summary>
    public required Term Term { get; init; }

    /// <summary>An entry ID whose meaning depends on the kind; see the table on <c>Message</c>.</summary>
    public EntryId Entry { get; init; }

    /// <summary>An index whose meaning depends on the kind; see the table on <c>Message</c>.</summary>
    public LogIndex Last { get; init; }

    /// <summary>The term of every entry in the range of an AppendEntries.</summary>
    public Term EntriesTerm { get; init; }

    /// <summary>The leader's commit index. For a follower's reply, see the table on <c>Message</c>.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>The leader's heartbeat round that this message belongs to. Rounds confirm reads and leases.</summary>
    public ulong Round { get; init; }

    /// <summary>
    /// The request number, which the reply echoes. Campaigns, appends and reads are numbered separately, and none of
    /// them reuses a number within one incarnation of the sender.
    /// </summary>
    public ulong Sequence { get; init; }

    /// <summary>
    /// The encoded size of the entries, or the byte limit if <see cref="HostClips"/> is set. In a snapshot reply, the
    /// bytes received.
    /// </summary>
    public long Bytes { get; init; }

    /// <summary>
    /// In an AppendEntries, the configuration stored in the entry at <see cref="Last"/>, if any. A configuration always
    /// ends a range.
    /// </summary>
    public Membership? Membership { get; init; }

    /// <summary>In an InstallSnapshot, the offered snapshot.</summary>
    public Snapshot? Snapshot { get; init; }

    /// <summary>The leader's history, until the receiver has acknowledged entries. Null if it is empty.</summary>
    internal TermHistory? History { get; init; }

    /// <summary>The entry before the range of an AppendEntries (prevLogIndex, prevLogTerm).</summary>
    public EntryId Previous => Entry;

    /// <summary>The last entry of a candidate's log (lastLogIndex, lastLogTerm).</summary>
    public EntryId LastEntry => Entry;

    /// <summary>In a rejected append, the last entry at which the follower's log may match the leader's.</summary>
    public EntryId Hint => Entry;

    /// <summary>Whether <see cref="MessageFlags.Granted"/> is set.</summary>
    public bool IsGranted => (Flags & MessageFlags.Granted) != 0;

    /// <summary>Whether <see cref="MessageFlags.Transfer"/> is set.</summary>
    public bool IsTransfer => (Flags & MessageFlags.Transfer) != 0;

    /// <summary>Whether <see cref="MessageFlags.HostClips"/> is set.</summary>
    public bool HostClips => (Flags & MessageFlags.HostClips) != 0;

    /// <summary>Whether <see cref="MessageFlags.HeadersOnly"/> is set.</summary>
    public bool HeadersOnly => (Flags & MessageFlags.HeadersOnly) != 0;

    /// <summary>Whether <see cref="MessageFlags.Rest"/> is set.</summary>
    public bool IsRest => (Flags & MessageFlags.Rest) != 0;

    /// <summary>Whether <see cref="MessageFlags.Lease"/> is set.</summary>
    public bool TakesLease => (Flags & MessageFlags.Lease) != 0;

    /// <summary>The number of entries in an AppendEntries.</summary>
    public ulong EntryCount => Last > Entry.Index ? Last - Entry.Index : 0;

    /// <summary>
    /// Returns a copy of this append that ends at <paramref name="last"/>. A host uses this to clip the range to the
    /// byte limit.
    /// </summary>
    public Message ClippedTo(LogIndex last, long bytes)
    {
        Invariant.Check(Kind == MessageKind.AppendEntries);
        Invariant.Check(last > Entry.Index, last, Entry);
        Invariant.Check(last <= Last, last, Last);
        return this with { Last = last, Bytes = bytes, Membership = last == Last ? Membership : null };
    }

    public override string ToString() => MessageText.Of(this);
}
