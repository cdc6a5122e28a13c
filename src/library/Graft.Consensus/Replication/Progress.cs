namespace Graft.Consensus;

/// <summary>The leader's view of one member's log. Discarded when the leader steps down.</summary>
/// <remarks>
/// <code>
///           rejection, silence, unreachable
///        +------------------------------------+
///        v                                    |
///     Probe -- an append is accepted --> Replicate
///        |  ^                                 |
///        |  | abandoned, or log suffices      | needs compacted entries
///        v  |                                 v
///     Snapshot &lt;------------------------------+
/// </code>
/// Invariants: (1) Match &lt; Next; (2) Match never decreases within an incarnation, except on entering
/// <see cref="ProgressState.Suspect"/> or <see cref="ProgressState.Unfit"/>; (3) Match is at most the leader's last
/// index, because a member can't acknowledge entries that were never sent; (4) Match is at most Held.
/// </remarks>
internal sealed class Progress
{
    internal Progress(NodeId id, LogIndex next, RaftOptions options, LogIndex last, Instant now)
    {
        Id = id;
        Next = next;
        Inflights = new Inflights(options.WindowMessagesMax, options.WindowBytesMax);
        CatchUp = new CatchUp(last, now);
        Pace = new FollowerLagTracker(last, now);

        // A new member has had no time to reply, so treat it as just heard from. Otherwise a leader that adds two
        // members quickly would fail its quorum check.
        LastContact = now;
        LastAdvance = now;
    }

    internal NodeId Id { get; }

    internal bool IsWitness { get; set; }

    /// <summary>
    /// Whether the member is a learner, joining or not. A learner's acknowledgements don't count toward a commit.
    /// </summary>
    internal bool IsNonVoter { get; set; }

    internal ProgressState State { get; private set; }

    /// <summary>The highest index known to be durable at the member and to match ours (matchIndex).</summary>
    internal LogIndex Match { get; private set; }

    /// <summary>The next index to send (nextIndex).</summary>
    internal LogIndex Next { get; set; }

    /// <summary>
    /// The last index that the member is presumed to have: the log as of the start of this leadership, plus later
    /// acknowledgements in any incarnation, unless a rejection has shown otherwise. Used only for status.
    /// </summary>
    internal LogIndex Held { get; private set; }

    internal Inflights Inflights { get; }

    internal CatchUp CatchUp { get; }

    internal FollowerLagTracker Pace { get; }

    internal StateLag StateLag { get; private set; } = new(isSuspect: false);

    internal Incarnation Incarnation { get; private set; }

    /// <summary>The time of the member's last reply in this term.</summary>
    internal Instant LastContact { get; set; }

    internal LeaderSupport Support { get; } = new();

    /// <summary>The last round in which the member agreed to quiesce.</summary>
    internal ulong QuiescedIn { get; set; }

    /// <summary>When replication to the member last made progress. Used to detect stalls.</summary>
    internal Instant LastAdvance { get; set; }

    /// <summary>The outstanding probe in <see cref="ProgressState.Probe"/>.</summary>
    internal SentProbe Probe { get; } = new();

    /// <summary>
    /// Sequence number of the first append sent since the member was last added; zero if none was sent.
    /// </summary>
    internal ulong FirstAppend { get; set; }

    /// <summary>
    /// The lowest append sequence number whose rejection is not stale: the probe's, or the first since replication
    /// began.
    /// </summary>
    internal ulong AcceptsRefusalsFrom { get; set; }

    /// <summary>
    /// Sequence number of the append that the host must clip and hasn't reported yet, or zero. No further append is
    /// sent until the host reports.
    /// </summary>
    internal ulong AwaitsHostFor { get; set; }

    /// <summary>The range that the host must clip: the preceding index and the last index.</summary>
    internal (LogIndex Previous, LogIndex Last) Awaited { get; set; }

    /// <summary>The commit index in the last message to the member.</summary>
    internal LogIndex CommitSent { get; set; }

    /// <summary>The offered snapshot in <see cref="ProgressState.Snapshot"/>.</summary>
    internal Snapshot? Snapshot { get; private set; }

    /// <summary>The number of snapshot bytes that the member has reported receiving.</summary>
    internal long SnapshotBytes { get; set; }

    internal bool IsOfferDue { get; set; }

    internal void BecomeProbe(ulong nextSequence, Instant now)
    {
        Next = Match.Next;
        Enter(ProgressState.Probe, now);
        AcceptsRefusalsFrom = nextSequence;
    }

    internal void BecomeReplicate(ulong nextSequence, Instant now)
    {
        (LogIndex probed, long bytes, ulong refusalsFrom) = (Probe.Last, Probe.Bytes, AcceptsRefusalsFrom);
        bool isProbeOut = State == ProgressState.Probe && Probe.IsInFlight && AwaitsHostFor == 0 && probed > Match;
        Next = Match.Next;
        Enter(ProgressState.Replicate, now);
        AcceptsRefusalsFrom = nextSequence;
        if (isProbeOut)
        {
            // The reply is to an older append. The probe's entries are still in flight and need not be resent.
            Next = probed.Next;
            Inflights.Add(probed, bytes);
            AcceptsRefusalsFrom = refusalsFrom;
        }
    }

    internal void BecomeSnapshot(Snapshot snapshot, Instant now)
    {
        Enter(ProgressState.Snapshot, now);
        Snapshot = snapshot;
        SnapshotBytes = 0;
        IsOfferDue = true;
    }

    internal void BecomeSuspect(Instant now)
    {
        Match = LogIndex.Zero;
        Held = LogIndex.Zero;
        Next = Match.Next;
        Enter(ProgressState.Suspect, now);
    }

    internal void BecomeUnfit(Instant now)
    {
        Match = LogIndex.Zero;
        Held = LogIndex.Zero;
        Next = Match.Next;
        Enter(ProgressState.Unfit, now);
    }

    /// <summary>Records the incarnation in a message from the member.</summary>
    /// <returns>False if it is older than one already seen, in which case the message must be dropped.</returns>
    internal bool AcceptIncarnation(Incarnation incarnation, LogIndex last, Instant now)
    {
        if (incarnation < Incarnation)
        {
            return Planted.OldIncarnationsBelieved;
        }

        if (incarnation > Incarnation)
        {
            // The member still has the entries that it acknowledged before restarting, or would report the loss. But
            // resetting Match is always safe, and costs only one probe.
            bool isFirst = Incarnation == Incarnation.Unknown;
            Incarnation = incarnation;
            if (!isFirst && !Planted.NewLifeKeepsMatch)
            {
                Match = LogIndex.Zero;
                Next = last.Next;
                Enter(ProgressState.Probe, now);
                CatchUp.Restart(last, now);
                StateLag = new StateLag(isSuspect: true);
            }
        }

        return true;
    }

    /// <summary>Records that the member acknowledged all entries up to <paramref name="match"/>.</summary>
    /// <returns>Whether the match index advanced.</returns>
    internal bool TryAcknowledge(LogIndex match, Instant now)
    {
        Inflights.FreeThrough(match);
        if (match <= Match)
        {
            return false;
        }

        Match = match;
        Held = LogIndex.Max(Held, match);
        Next = LogIndex.Max(Next, match.Next);
        LastAdvance = now;
        return true;
    }

    /// <summary>Assumes that the member has the whole log until it replies.</summary>
    internal void Presume(LogIndex last) => Held = last;

    /// <summary>Records that the member's log matches ours at most up to the given index.</summary>
    internal void LimitHeld(LogIndex end) => Held = LogIndex.Max(Match, LogIndex.Min(Held, end));

    internal void CheckInvariants(LogIndex last)
    {
        Invariant.Check(Match <= Held, Match, Held);
        Invariant.Check(Match < Next, Match, Next);
        Invariant.Check(Match <= last, Match, last);
        Invariant.Check(Next <= last.Next, Next, last);
        Invariant.Check((Snapshot is not null) == (State == ProgressState.Snapshot));
    }

    private void Enter(ProgressState state, Instant now)
    {
        State = state;
        Inflights.Clear();
        Probe.Clear();
        AwaitsHostFor = 0;
        AcceptsRefusalsFrom = 0;
        Snapshot = null;
        IsOfferDue = false;
        LastAdvance = now;
    }
}
