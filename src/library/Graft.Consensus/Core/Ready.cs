namespace Graft.Consensus;

/// <summary>
/// The work that the host must do after a batch of inputs. Each core reuses one instance, which is valid until the next
/// <see cref="RaftCore.TakeReady"/>.
/// </summary>
/// <remarks>
/// <para>The host may perform these steps in any order and in parallel, except where noted:</para>
/// <list type="number">
/// <item>Encode <see cref="OwnEntries"/>, the core's own no-ops and configurations, before anything else. They are sent
/// and persisted like the entries of a <see cref="Proposal"/>, and are not available anywhere else.</item>
/// <item>
/// Send <see cref="Messages"/> immediately. This is always safe, because the core holds back any message that depends
/// on a write until that write's receipt arrives. For an append with <see cref="Message.HostClips"/>, send as much as
/// fits and call <see cref="RaftCore.ReportSent"/>, even if nothing was sent. The follower gets no further appends
/// until then.
/// </item>
/// <item>Make <see cref="Persist"/> durable after all earlier persist requests, then call
/// <see cref="RaftCore.Persisted"/>. Sending does not wait for this (thesis §10.2.1).</item>
/// <item>Apply the log up to <see cref="Commit"/>. After a <see cref="PersistOrder.Install"/>, restore that snapshot
/// first.</item>
/// <item>Serve each of <see cref="Reads"/> once its index is applied.</item>
/// <item>Fetch or abandon a snapshot as requested.</item>
/// <item>If the host has supplied more inputs in the meantime, such as <see cref="RaftCore.Persisted"/> or
/// <see cref="RaftCore.ReportSent"/>, take the next Ready, until one <see cref="IsEmpty"/>. Then wait for input, and
/// call <see cref="RaftCore.Tick"/> when <see cref="RaftCore.NextDeadline"/> is reached. Each
/// <see cref="RaftCore.TakeReady"/> updates that deadline.</item>
/// </list>
/// </remarks>
public sealed class Ready
{
    private Batch<Message> _messages = new();
    private Batch<ReadResult> _reads = new();
    private Batch<OwnEntry> _ownEntries = new();

    internal Ready() { }

    /// <summary>The persist request to execute, or null.</summary>
    public PersistOrder? Persist { get; internal set; }

    /// <summary>The terms of the entries that <see cref="Persist"/> appends, in order.</summary>
    public ReadOnlySpan<TermRun> PersistRuns => Runs.Items;

    /// <summary>
    /// The no-op and configuration entries that the core has appended itself since the previous Ready.
    /// </summary>
    public ReadOnlySpan<OwnEntry> OwnEntries => _ownEntries.Items;

    /// <summary>The messages to send immediately.</summary>
    public ReadOnlySpan<Message> Messages => _messages.Items;

    /// <summary>The commit index. Entries up to it may be applied. Never decreases.</summary>
    public LogIndex Commit { get; internal set; }

    /// <summary>Whether <see cref="Commit"/> has increased since the previous Ready.</summary>
    public bool IsCommitAdvanced { get; internal set; }

    /// <summary>The results of completed reads.</summary>
    public ReadOnlySpan<ReadResult> Reads => _reads.Items;

    /// <summary>The current role of this node.</summary>
    public Role Role { get; internal set; }

    /// <summary>The current term.</summary>
    public Term Term { get; internal set; }

    /// <summary>The leader of the current term, or null if unknown.</summary>
    public NodeId? Leader { get; internal set; }

    /// <summary>Whether the role, term or leader has changed since the previous Ready.</summary>
    public bool IsLeadershipChanged { get; internal set; }

    /// <summary>
    /// The effective configuration if it has changed since the previous Ready, otherwise null. A truncation can restore
    /// an earlier configuration.
    /// </summary>
    public Membership? MembershipChange { get; internal set; }

    /// <summary>The result of a leadership transfer that this node started, if one has just finished.</summary>
    public TransferResult? Transfer { get; internal set; }

    /// <summary>
    /// A snapshot that the host must fetch, from the sender or any other node that has a copy, before calling
    /// <see cref="RaftCore.SnapshotReceived"/>.
    /// </summary>
    public Snapshot? SnapshotToReceive { get; internal set; }

    /// <summary>The node that offers <see cref="SnapshotToReceive"/>.</summary>
    public NodeId? SnapshotFrom { get; internal set; }

    /// <summary>A snapshot that the host must stop fetching. The partial data may be deleted.</summary>
    public EntryId? SnapshotToAbandon { get; internal set; }

    /// <summary>Whether there is nothing to do.</summary>
    public bool IsEmpty =>
        Persist is null
        && _messages.Count == 0
        && !IsCommitAdvanced
        && _reads.Count == 0
        && !IsLeadershipChanged
        && MembershipChange is null
        && Transfer is null
        && SnapshotToReceive is null
        && SnapshotToAbandon is null;

    internal Batch<TermRun> Runs { get; } = new();

    internal void Clear()
    {
        Persist = null;
        Runs.Clear();
        IsCommitAdvanced = false;
        IsLeadershipChanged = false;
        MembershipChange = null;
        Transfer = null;
        SnapshotToReceive = null;
        SnapshotFrom = null;
        SnapshotToAbandon = null;
    }

    /// <summary>Swaps buffers with the core: takes the filled ones, and returns the previous ones cleared.</summary>
    internal void Exchange(ref Batch<Message> messages, ref Batch<ReadResult> reads, ref Batch<OwnEntry> ownEntries)
    {
        (_messages, messages) = (messages, _messages);
        (_reads, reads) = (reads, _reads);
        (_ownEntries, ownEntries) = (ownEntries, _ownEntries);
        messages.Clear();
        reads.Clear();
        ownEntries.Clear();
    }
}
