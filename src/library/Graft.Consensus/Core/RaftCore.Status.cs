using System.Collections.Immutable;

namespace Graft.Consensus;

// Status reporting and invariant checks.
public sealed partial class RaftCore
{
    /// <summary>
    /// The time since this node last heard from a leader other than itself, as of the last input. Starting with a
    /// nonzero term counts as hearing from one. Null if neither has happened.
    /// </summary>
    public TimeSpan? LeaderSilence => _leaderHeardAt == Instant.DistantPast ? null : _now - _leaderHeardAt;

    /// <summary>Returns the current status of this core, for operators and diagnostics.</summary>
    /// <param name="now">The current time.</param>
    public RaftStatus Status(Instant now)
    {
        Observe(now);
        return new RaftStatus
        {
            Node = _self,
            Role = Role,
            Term = _term,
            Leader = Leader,
            VotedFor = _votedFor,
            WhyNoLeader = WhyNoLeader(),
            LogKind = _logKind,
            LogStart = _log.Base,
            LogEnd = _log.Last,
            Durable = _durable,
            Commit = _commit,
            Membership = _memberships.Latest,
            MembershipIndex = _memberships.LatestIndex,
            IsMembershipChanging = IsChangeInProgress,
            LastCampaign = _lastCampaign,
            Members = _leader is { } leader ? DescribeMembers(leader) : [],
            LeaseUntil = _leader is { } holder && HasLease(holder) ? LeaseEnd(holder) : null,
            TransferTarget = _leader?.Transfer?.Target,
            ReadsPending = _pendingReads.Count,
            IsRepairing = IsRepairing,
            IsTermUnknown = _repair is { IsTermUnknown: true },
            IsResting = _isResting,
            DiskOwesFor = DiskPendingSince == Instant.Never ? TimeSpan.Zero : _now - DiskPendingSince,
            SingleCopyAbove = CopyShortage is { IsSingleCopy: true } single ? single.Above : null,
            CopyShortage = CopyShortage,
            Refusals = [.. _refusals.ToList(_now)],
        };
    }

    /// <summary>Checks the invariants that must hold for this core between any two inputs.</summary>
    /// <exception cref="InvariantViolationException">
    /// An invariant is violated, so the core's output can no longer be trusted.
    /// </exception>
    public void CheckInvariants()
    {
        Invariant.Check(_log.Base.Index <= _commit, _log.Base, _commit);
        Invariant.Check(_commit <= _log.Last.Index, _commit, _log.Last);
        Invariant.Check(_durable <= _log.Last.Index, _durable, _log.Last);
        Invariant.Check(_submitted <= _log.Last.Index, _submitted, _log.Last);
        Invariant.Check(_log.Last.Term <= _term, _log.Last, _term);
        Invariant.Check(_memberships.LatestIndex <= _log.Last.Index, _memberships.LatestIndex, _log.Last);
        Invariant.Check(_snapshot is null || _snapshot.Last.Index <= _commit);
        Invariant.Check(_snapshot is not null || _log.Base == EntryId.Zero, _log.Base, _self);
        Invariant.Check(_pendingReads.Count <= _options.ReadsPendingMax);
        int roles = (_follower is null ? 0 : 1) + (_candidate is null ? 0 : 1) + (_leader is null ? 0 : 1);
        Invariant.Check(roles == 1, roles, _term);
        if (_follower is { } follower)
        {
            Invariant.Check(follower.Verified <= _log.Last.Index, follower.Verified, _log.Last);
            Invariant.Check(follower.Leader != _self, follower.Leader, _self);
        }

        if (_candidate is { IsPreVote: false })
        {
            Invariant.Check(_votedFor == _self, _votedFor, _self);
        }

        if (_leader is { } leader)
        {
            CheckLeader(leader);
        }
    }

    private void CheckLeader(LeaderState leader)
    {
        Invariant.Check(_votedFor == _self, _votedFor, _self);
        Invariant.Check(_log.Last.Term == _term, _log.Last, _term);
        Invariant.Check(_logKind == LogKind.Full || Planted.AnybodyCampaigns, _self, _term);
        Invariant.Check(leader.FirstIndex <= _log.Last.Index, leader.FirstIndex, _log.Last);

        // One change at a time: a leader never has two uncommitted configurations of its own.
        LogIndex settled = LogIndex.Max(_commit, leader.FirstIndex.Previous);
        Invariant.Check(_memberships.CountAbove(settled) <= 1, _memberships.LatestIndex, settled);
        Invariant.Check(leader.Tracker.All.Length == _memberships.Latest.Members.Length);
        foreach (Progress progress in leader.Tracker.All)
        {
            progress.CheckInvariants(_log.Last.Index);
        }
    }

    private Leaderlessness WhyNoLeader()
    {
        if (_isStopped)
        {
            return Leaderlessness.Stopped;
        }

        if (Leader is not null)
        {
            return Leaderlessness.None;
        }

        return _memberships.Latest.Members.IsEmpty ? Leaderlessness.NoMembership
            : _repair is not null ? Leaderlessness.Repairing
            : _isRetired ? Leaderlessness.Removed
            : _awaitsGap ? Leaderlessness.AwaitingGap
            : LacksSpaceForCommitted ? Leaderlessness.DiskStalled
            : !MayCampaign ? Leaderlessness.CannotLead
            : _now - _persist.WaitingSince >= _options.ElectionTimeout ? Leaderlessness.DiskStalled
            : _candidate is not null ? Leaderlessness.WaitingForVotes
            : _lastCampaign is { } last && last.Term >= _term ? Leaderlessness.CampaignRefused
            : Leaderlessness.WaitingForTimeout;
    }

    private ImmutableArray<MemberStatus> DescribeMembers(LeaderState leader)
    {
        ImmutableArray<MemberStatus>.Builder members = ImmutableArray.CreateBuilder<MemberStatus>(
            leader.Tracker.All.Length
        );
        foreach (Progress progress in leader.Tracker.All)
        {
            bool isSelf = progress == leader.Self;
            members.Add(
                new MemberStatus(
                    _memberships.Latest.Find(progress.Id)!.Value,
                    isSelf ? ProgressState.Replicate : progress.State,
                    progress.Match,
                    isSelf ? _log.Last.Index.Next : progress.Next,
                    _log.Last.Index - progress.Match,
                    progress.Inflights.Count,
                    progress.Inflights.Bytes,
                    isSelf ? TimeSpan.Zero : _now - progress.LastContact,
                    !isSelf && _now - progress.LastContact > _options.Heartbeat * 2,
                    isSelf ? _options.Incarnation : progress.Incarnation,
                    progress.Snapshot?.Last,
                    progress.SnapshotBytes,
                    progress.Snapshot?.Bytes ?? 0,
                    isSelf || progress.CatchUp.IsDone || !progress.IsNonVoter,
                    progress.IsNonVoter && progress.CatchUp.IsTooSlow
                )
            );
        }

        return members.MoveToImmutable();
    }
}
