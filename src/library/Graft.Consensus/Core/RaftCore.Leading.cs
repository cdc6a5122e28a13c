namespace Graft.Consensus;

// The leader role: accepting proposals (thesis §3.5), committing (§3.6.2), keeping leadership or stepping down (§6.2).
public sealed partial class RaftCore
{
    private Batch<OwnEntry> _ownEntries = new();

    /// <summary>
    /// Whether heartbeats are due at multiples of half their interval. The groups of a node then send them in two sets,
    /// each of which shares a wake-up and a frame.
    /// </summary>
    internal bool AlignsHeartbeats { get; init; }

    /// <summary>
    /// Appends entries of the given encoded sizes to the leader's log. They are sent with the next Ready.
    /// </summary>
    /// <param name="sizes">
    /// The size of each entry, in bytes. Must contain at least one size; a size may be zero.
    /// </param>
    /// <param name="now">The current time.</param>
    /// <exception cref="ArgumentException">
    /// <paramref name="sizes"/> is empty. Thrown in any role.
    /// </exception>
    /// <exception cref="ArgumentOutOfRangeException">A size is negative. Thrown in any role.</exception>
    public Proposal Propose(ReadOnlySpan<int> sizes, Instant now)
    {
        // Validate before checking the role, or a caller's bug would surface only once its node became leader.
        if (sizes.IsEmpty)
        {
            throw new ArgumentException("A proposal must contain at least one entry.", nameof(sizes));
        }

        if (sizes.ContainsAnyInRange(int.MinValue, -1))
        {
            throw new ArgumentOutOfRangeException(nameof(sizes), "Entry sizes must not be negative.");
        }

        Observe(now);
        ProposalRefusal refusal = WhyNotPropose(sizes);
        if (refusal != ProposalRefusal.None)
        {
            return Proposal.Refused(refusal);
        }

        LeaderState leader = _leader!;
        MarkBusy(leader);
        LogIndex first = _log.Last.Index.Next;
        _log.Append(_term, (ulong)sizes.Length);
        long bytes = 0;
        foreach (int size in sizes)
        {
            leader.Sizes.Append(size);
            bytes += size;
        }

        leader.AddDiskWork(bytes, _now, _options.CampaignTimeMax);
        return new Proposal(ProposalRefusal.None, new EntryId(_term, first), _log.Last);
    }

    private ProposalRefusal WhyNotPropose(ReadOnlySpan<int> sizes)
    {
        if (_leader is not { } leader)
        {
            return _isStopped ? ProposalRefusal.Stopped : ProposalRefusal.NotLeader;
        }

        if (leader.Transfer is not null)
        {
            return ProposalRefusal.TransferInProgress;
        }

        long bytes = 0;
        foreach (int size in sizes)
        {
            if (size > _options.EntryBytesMax)
            {
                return ProposalRefusal.EntryTooLarge;
            }

            bytes += size;
        }

        return HasCapacityFor(leader, (ulong)sizes.Length, bytes) ? ProposalRefusal.None : ProposalRefusal.Overloaded;
    }

    // Count only entries of this term. Earlier leaders bounded their own uncommitted entries, and measuring those would
    // delay a new leader's first heartbeat.
    private bool HasCapacityFor(LeaderState leader, ulong count, long bytes)
    {
        LogIndex from = LogIndex.Max(_commit, leader.FirstIndex.Previous);
        long uncommitted = leader.Sizes.Between(from, _log.Last.Index);
        return _log.Last.Index - from + count <= (ulong)_options.UncommittedEntriesMax
            && (uncommitted == 0 || uncommitted + bytes <= _options.UncommittedBytesMax);
    }

    private EntryId AppendOwn(LeaderState leader, Membership? membership)
    {
        MarkBusy(leader);
        _log.Append(_term, 1);
        leader.Sizes.Append(0);
        EntryId id = _log.Last;
        _ownEntries.Add(new OwnEntry(id, membership));
        if (membership is not null)
        {
            _memberships.Append(id.Index, membership);
            AdoptMembership(leader);
        }

        return id;
    }

    private void TickLeader(LeaderState leader)
    {
        if (leader.Transfer is { } transfer && _now >= transfer.Deadline)
        {
            EndTransfer(leader, transfer);
        }

        if (_leader != leader || _now < leader.HeartbeatAt)
        {
            return;
        }

        leader.HeartbeatAt = NextHeartbeat(leader.HeartbeatAt);
        CheckQuorum(leader);
        if (_leader == leader)
        {
            CheckDisk(leader);
        }

        if (_leader == leader && !AwaitsAgreement(leader))
        {
            WatchFollowers(leader);
            StartRound(leader, asksRest: ShouldQuiesce(leader));
            AdvanceTransfer(leader);
            TryQuiesce(leader);
        }
    }

    private Instant NextHeartbeat(Instant due)
    {
        // Schedule from the due time, not from now. Otherwise late wake-ups stretch the period and make the heartbeats
        // of all groups bunch up. Heartbeats missed in a long pause are skipped.
        Instant next = due + _options.Heartbeat;
        next = next > _now ? next : _now + _options.Heartbeat;

        // Rounding down never delays a heartbeat.
        long step = AlignsHeartbeats ? Math.Max(1, _options.Heartbeat.Ticks / 2) : 1;
        var aligned = new Instant(next.Ticks / step * step);
        return aligned > _now ? aligned : next;
    }

    // A leader that hasn't heard from a quorum for an election timeout can't commit, and must step down (thesis §6.2).
    private void CheckQuorum(LeaderState leader)
    {
        Instant contact = ContactWithQuorum(leader);
        if (_now >= leader.QuorumCheckFrom && _now - contact >= _options.ElectionTimeout && !Planted.NoQuorumCheck)
        {
            BecomeFollower(_term, leader: null);
        }
    }

    // The leader's own contact time for the quorum check. Unless it is the only voter, the leader counts toward the
    // quorum only while its disk has space and isn't hung: a voter that we can't reach may form a quorum with the rest.
    // A disk that is merely slow still counts, because the next leader might depend on it too.
    private Instant OwnContact =>
        _memberships.Latest.Quorum.Incoming.Voters == 1
            ? _now
            : Instant.Earlier(Instant.Earlier(_now, LacksSpaceSince), _persist.WaitingSince + _options.CampaignTimeMax);

    private Instant ContactWithQuorum(LeaderState leader)
    {
        if (leader.Self is { } self)
        {
            self.LastContact = OwnContact;
        }

        return leader.Tracker.QuorumContact();
    }

    /// <summary>
    /// Starts a heartbeat round. A reply proves that the member still followed this leader after the round started.
    /// </summary>
    private void StartRound(LeaderState leader, bool asksRest = false)
    {
        ulong round = leader.Rounds.Start(_now);
        leader.QuiesceRound = asksRest ? round : 0;
        if (leader.Self is { } self)
        {
            self.Support.ConfirmedRound = round;
        }

        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress != leader.Self)
            {
                SendHeartbeat(progress, round, asksRest && progress.Match == _commit);
            }
        }

        OnRoundConfirmed(leader);
    }

    private void SendHeartbeat(Progress progress, ulong round, bool asksRest)
    {
        // Cap at the index that this member has acknowledged: its later entries may have diverged.
        LogIndex commit = LogIndex.Min(_commit, progress.Match);
        progress.CommitSent = LogIndex.Max(progress.CommitSent, commit);
        Message heartbeat = Draft(MessageKind.Heartbeat, progress) with
        {
            Flags = asksRest ? MessageFlags.Rest : MessageFlags.None,
            Commit = commit,
            Round = round,
        };
        Send(WithProgress(heartbeat));
    }

    // Only entries of the leader's own term are committed by counting replicas. Earlier entries are committed with them
    // (thesis §3.6.2).
    private void AdvanceCommit(LeaderState leader)
    {
        LogIndex stored = leader.Tracker.Stored();
        if (stored <= _commit || (stored < leader.FirstIndex && !Planted.OldTermCommittedByCounting))
        {
            return;
        }

        bool isFirstOfTerm = _commit < leader.FirstIndex;
        _commit = LogIndex.Min(stored, _log.Last.Index);
        PlanCommitNotice(leader);
        OnCommitAdvanced();
        if (isFirstOfTerm)
        {
            RetryReads();
        }

        OnMembershipMayBeCommitted(leader);
    }

    /// <summary>Whether this node knows that an entry of its current term is committed, in any role.</summary>
    internal bool IsTermCommitted => _log.Contains(new EntryId(_term, _commit));

    private bool HasOwnTermCommit(LeaderState leader) => _commit >= leader.FirstIndex;
}
