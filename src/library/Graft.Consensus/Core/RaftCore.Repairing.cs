namespace Graft.Consensus;

// Repair of a node whose term and vote were lost with its log (docs/internals/protocol.md, "Repair after rot").
public sealed partial class RaftCore
{
    /// <summary>
    /// Cancels the repair requested by <see cref="RestoredState.Lost"/>. Call this when the group turns out to have
    /// been created after the loss, and so cannot have lost any entries.
    /// </summary>
    public void DisproveLoss(Instant now)
    {
        Observe(now);
        EndRepair();
    }

    /// <summary>
    /// Whether the term and vote were lost with the log. The node counts toward no commit and confirms no read until
    /// enough other voters have reported their terms.
    /// </summary>
    private bool IsTermUnknown => _repair is { IsTermUnknown: true } && !Planted.UnknownTermCounts;

    // While the term is unknown, acknowledge only entries that are already committed. Acknowledging more could complete
    // a commit for a leader that our forgotten vote helped to replace.
    private LogIndex Acknowledgeable(LogIndex match) => IsTermUnknown ? LogIndex.Min(match, _commit) : match;

    // While the term is unknown, reply with round 0, which confirms neither reads nor leases.
    private ulong Confirmable(ulong round) => IsTermUnknown ? 0 : round;

    // Runs on each heartbeat, because the repair can't complete without a leader to supply the log.
    private void AdvanceRepair(FollowerState follower)
    {
        if (_repair is not { IsTermUnknown: true } repair)
        {
            return;
        }

        RequestTerms(repair);
        TryEndRepair();
        if (IsTermUnknown && follower.Leader is { } leader)
        {
            // A leader resends a lost append once a later round is confirmed, but we confirm no rounds. This reply
            // prompts the leader to continue.
            Send(
                Draft(MessageKind.AppendEntriesReply, leader, follower.LeaderIncarnation) with
                {
                    Flags = MessageFlags.Granted,
                    Last = Acknowledgeable(LogIndex.Min(_durable, follower.Verified)),
                }
            );
        }
    }

    // Queries the other members' terms with pre-votes, which change no state on either side. A rejection carries the
    // voter's term, and a grant implies that the voter's term is not higher than ours.
    private void RequestTerms(Repair repair)
    {
        ulong sequence = ++_campaigns;
        repair.RecordRequest(sequence, _now);
        foreach (Member member in _memberships.Latest.Members)
        {
            if (member.Id != _self && !repair.HasHeardTerm(member.Id))
            {
                Send(
                    Draft(MessageKind.PreVote, member.Id, Incarnation.Unknown) with
                    {
                        Term = _term.Next,
                        Entry = _log.Last,
                        Sequence = sequence,
                    }
                );
            }
        }
    }

    // Dispatch has already adopted any higher term, as for any reply. Ignore a voter that doesn't know its own term.
    private StepOutcome HandleTermReply(Repair repair, in Message m)
    {
        if (m.Reason == MessageReason.Repairing || m.ToIncarnation != _options.Incarnation)
        {
            return StepOutcome.Stale;
        }

        repair.RecordTerm(m.From, m.Sequence);
        TryEndRepair();
        return StepOutcome.Accepted;
    }

    private void TryEndRepair()
    {
        LogIndex stored = LogIndex.Min(_commit, _durable);
        if (_repair is not { } repair || stored < _log.Base.Index || _durable < _log.Base.Index)
        {
            return;
        }

        var durableLast = new EntryId(_log.TermAt(_durable), _durable);
        var committed = new EntryId(_log.TermAt(stored), stored);
        if (repair.IsDone(durableLast, committed, _memberships.At(stored, out _), _term))
        {
            EndRepair();
        }
    }

    private void EndRepair()
    {
        _repair = null;
        if (_follower is { } follower)
        {
            // Send the acknowledgement that was withheld during the repair.
            Acknowledge(follower);
        }
    }
}
