namespace Graft.Consensus;

// Membership changes: thesis §4.1 (effective when appended), §4.2 (catching up, leaving), §4.3 (joint consensus).
public sealed partial class RaftCore
{
    private Membership _publishedMembership;
    private bool _isRetired;

    /// <summary>
    /// Starts a membership change. The change is complete when the configuration is committed and no longer joint.
    /// </summary>
    /// <param name="change">The edits to apply.</param>
    /// <param name="expected">
    /// The <see cref="MembershipIndex"/> that the caller observed. The change is rejected if the configuration has
    /// changed since.
    /// </param>
    /// <param name="now">The current time.</param>
    public MembershipProposal ProposeMembership(MembershipChange change, LogIndex expected, Instant now)
    {
        ArgumentNullException.ThrowIfNull(change);
        Observe(now);
        MembershipRefusal refusal = WhyNotChange(change, expected, out Membership next);
        return refusal == MembershipRefusal.None
            ? new MembershipProposal(refusal, AppendOwn(_leader!, next))
            : new MembershipProposal(refusal, default);
    }

    /// <summary>Validates a membership change as <see cref="ProposeMembership"/> would, without proposing it.</summary>
    /// <param name="change">The edits to validate.</param>
    /// <param name="expected">The configuration index that the caller observed.</param>
    /// <param name="now">The current time.</param>
    /// <param name="next">
    /// The configuration that would be appended, which is joint if the voters differ. If the change is rejected, this
    /// is the current configuration, except with <see cref="MembershipRefusal.NotCaughtUp"/>.
    /// </param>
    public MembershipRefusal JudgeMembership(
        MembershipChange change,
        LogIndex expected,
        Instant now,
        out Membership next
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        Observe(now);
        return WhyNotChange(change, expected, out next);
    }

    private MembershipRefusal WhyNotChange(MembershipChange change, LogIndex expected, out Membership next)
    {
        next = _memberships.Latest;
        if (_leader is not { } leader)
        {
            return _isStopped ? MembershipRefusal.Stopped : MembershipRefusal.NotLeader;
        }

        if (IsChangeInProgress && !Planted.ChangesOverlap)
        {
            return MembershipRefusal.ChangeInProgress;
        }

        if (!HasOwnTermCommit(leader) && !Planted.ChangeBeforeOwnTermCommit)
        {
            return MembershipRefusal.NoOwnTermCommit;
        }

        if (leader.Transfer is not null)
        {
            return MembershipRefusal.TransferInProgress;
        }

        if (expected != _memberships.LatestIndex)
        {
            return MembershipRefusal.IndexMismatch;
        }

        if (!HasCapacityFor(leader, 1, 0))
        {
            return MembershipRefusal.Overloaded;
        }

        if (change.Edits.IsEmpty)
        {
            return MembershipRefusal.NothingToChange;
        }

        if (_memberships.Latest.IsJoint)
        {
            return MembershipRefusal.ChangeInProgress;
        }

        MembershipRefusal refusal = _memberships.Latest.TryChange(change, out next);
        return refusal == MembershipRefusal.None && !ArePromotedReady(leader, change)
            ? MembershipRefusal.NotCaughtUp
            : refusal;
    }

    /// <summary>
    /// Whether the latest configuration is uncommitted or joint. No other change may start then (thesis §4.1).
    /// </summary>
    private bool IsChangeInProgress => _memberships.LatestIndex > _commit || _memberships.Latest.IsJoint;

    private bool ArePromotedReady(LeaderState leader, MembershipChange change)
    {
        foreach (MembershipEdit edit in change.Edits)
        {
            if (edit.Verb == MembershipVerb.Promote && !IsCaughtUp(leader.Tracker.Find(edit.Node)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether this node has stopped campaigning because of <see cref="Retire"/>.</summary>
    public bool IsRetired => _isRetired;

    /// <summary>
    /// Stops campaigning, because the host has learned that a committed change removed this node. A message from a
    /// leader undoes this.
    /// </summary>
    /// <remarks>
    /// A removed follower never receives the configuration that excludes it, and so would request votes forever. The
    /// other nodes reject those requests (thesis §4.2.3), but each request costs them a message. A retired node still
    /// replies to vote requests.
    /// </remarks>
    public void Retire(Instant now)
    {
        Observe(now);
        if (_leader is not null)
        {
            return;
        }

        _isRetired = true;
        if (_candidate is not null)
        {
            BecomeFollower(_term, leader: null);
        }
    }

    // Whether the member has caught up in this term and incarnation and is still responsive, so that a quorum with this
    // member can commit.
    private bool IsCaughtUp(Progress? progress) =>
        progress is { State: ProgressState.Replicate, CatchUp.IsDone: true }
        && _now - progress.LastContact < _options.ElectionTimeout;

    // A configuration takes effect as soon as it is in the log, committed or not (thesis §4.1).
    private void AdoptMembership(LeaderState leader)
    {
        Membership membership = _memberships.Latest;
        leader.Tracker.Adopt(membership, _options, _log.Last.Index, _now);
        leader.Self = leader.Tracker.Find(_self);
        if (leader.Self is { } self)
        {
            // The leader implicitly acknowledges its own durable entries and confirms every round.
            self.TryAcknowledge(_durable, _now);
            self.Support.ConfirmedRound = leader.Rounds.Current;
        }

        leader.OpenMembership = _memberships.LatestIndex;
        leader.HasJoining = false;
        foreach (Member member in membership.Members)
        {
            leader.HasJoining |= member.Role == MemberRole.Joining;
        }
    }

    // Leave the joint configuration as soon as both halves have committed it, but no earlier: until then only the old
    // voters prevent a second leader.
    private void OnMembershipMayBeCommitted(LeaderState leader)
    {
        if (leader.OpenMembership is not { } open || (open > _commit && !Planted.JointLeftBeforeCommit))
        {
            return;
        }

        leader.OpenMembership = null;
        if (_memberships.Latest.IsJoint)
        {
            AppendOwn(leader, _memberships.Latest.LeaveJoint());
        }
        else if (!_memberships.Latest.IsVoter(_self))
        {
            leader.IsAbdicating = !Planted.RemovedLeaderStays;
        }

        PromoteCaughtUp(leader);
    }

    private void PromoteCaughtUp(LeaderState leader)
    {
        if (!leader.HasJoining || IsChangeInProgress || !HasOwnTermCommit(leader) || leader.Transfer is not null)
        {
            return;
        }

        MembershipChange change = MembershipChange.None;
        Membership next = _memberships.Latest;
        foreach (Member member in _memberships.Latest.Members)
        {
            if (
                member.Role == MemberRole.Joining
                && !IsMemberHalted(member.Id)
                && (IsCaughtUp(leader.Tracker.Find(member.Id)) || Planted.PromotedUnseen)
                && _memberships.Latest.TryChange(change.Promote(member.Id), out Membership promoted)
                    == MembershipRefusal.None
            )
            {
                (change, next) = (change.Promote(member.Id), promoted);
            }
        }

        if (!change.Edits.IsEmpty && next.IncomingVoters.Length >= (_options.VotersMin?.Invoke() ?? 0))
        {
            AppendOwn(leader, next);
        }
    }

    // The change that removed our vote is committed. Notify the remaining members, ask the best successor to campaign,
    // and step down (thesis §4.2.2).
    private void Abdicate(LeaderState leader)
    {
        foreach (Progress progress in leader.Tracker.All)
        {
            if (progress != leader.Self)
            {
                SendHeartbeat(progress, round: 0, asksRest: false);
            }
        }

        if (BestSuccessor(leader) is { } successor)
        {
            SendTimeoutNow(leader, successor, isLeaving: true);
        }

        BecomeFollower(_term, leader: null);
    }
}
