using Graft.Consensus;

namespace Graft;

/// <summary>
/// The host's side of quiescence: while the core is quiesced, monitors the liveness of the peers that the group relies
/// on (docs/internals/protocol.md, "Quiescence").
/// </summary>
internal sealed class GroupQuiescence
{
    // How long pings still renew a follower's promise not to elect another leader after that follower has woken up, in
    // election timeouts. The leader normally responds sooner, so an ordinary wake-up has no effect on the pongs that
    // other groups rely on.
    private const double WakeUpGrace = 0.1;

    private readonly GroupServices _services;
    private readonly RaftCore _core;
    private readonly GroupInbox _inbox;
    private readonly TimeSpan _electionTimeout;
    private readonly List<(NodeId Peer, Incarnation Reached)> _reliesOn = [];
    private readonly Action<Instant> _wake;
    private readonly bool _mayQuiesceEarly;
    private (Term Term, NodeId? Leader)? _quiescedUnder;
    private bool _isCountedAwake;
    private Impairment _impairment;

    // The leader that has not noticed yet that this follower is awake, and the end of the grace period.
    private (NodeId Leader, Instant GraceEnd)? _unnoticed;

    internal GroupQuiescence(
        GroupServices services,
        GroupSettings settings,
        RaftCore core,
        GroupInbox inbox,
        TimeSpan electionTimeout
    )
    {
        (_services, _core, _inbox, _electionTimeout) = (services, core, inbox, electionTimeout);
        _wake = core.Wake;
        _mayQuiesceEarly = !settings.IsEssential;
    }

    /// <summary>Whether this node is the leader of the quiesced group.</summary>
    internal bool IsLeader { get; private set; }

    /// <summary>Wakes the group because a monitored peer stopped responding, restarted or reconnected.</summary>
    internal void WakeUp() => _inbox.Post(_wake);

    /// <summary>
    /// Reports to a quiesced core when each peer was last heard from. Must run first in the turn, because the core
    /// checks for timeouts on every input.
    /// </summary>
    internal void VouchForPeers(Instant now)
    {
        _core.QuiescesEarly = _mayQuiesceEarly && _services.Awake.IsCrowded;
        if (_unnoticed is var (leader, graceEnd))
        {
            _core.RenewPromise(Instant.Earlier(_services.Peers.HeardAt(leader), Instant.Earlier(graceEnd, now)));
        }

        if (!_core.IsResting)
        {
            return;
        }

        foreach ((NodeId peer, Incarnation reached) in _reliesOn)
        {
            // A follower's election timeout runs from the last message received from the leader, so the leader must not
            // measure from any later time.
            Instant heard = IsLeader ? _services.Peers.HasHeardUsAt(peer) : _services.Peers.HeardAt(peer);
            if (IsLeader && IncarnationOfLink(peer) != reached)
            {
                _core.OnMemberRestarted(peer);
            }

            _core.Vouch(peer, Instant.Earlier(heard, now), now);
        }
    }

    /// <summary>Starts or stops monitoring the peers as the core enters or leaves quiescence.</summary>
    internal void FollowCore(Instant now)
    {
        // The core forgets its leader if the input that wakes it also raises its term.
        NodeId? leader = _core.Leader ?? (IsLeader ? null : _quiescedUnder?.Leader);
        MonitorPeers();
        CountAwake(!_core.IsResting);
        if (!_core.MayHaveQuiescedLeader)
        {
            ResumePongs();
        }
        else if (_unnoticed is null && leader is { } node)
        {
            Instant graceEnd = now + (_electionTimeout * WakeUpGrace);
            _unnoticed = (node, graceEnd);
            _services.Rest.WithholdPromise(this, node, graceEnd);
        }
    }

    /// <summary>Wakes the leader of a quiesced joining member, which may now accept its promotion.</summary>
    internal void FollowFitness(Impairment impairment)
    {
        if (
            impairment != _impairment
            && _core.IsResting
            && _core.Membership.Find(_core.Id) is { Role: MemberRole.Joining }
        )
        {
            _inbox.Post(_core.ReportState);
        }

        _impairment = impairment;
    }

    /// <summary>Called when the group stops on this node.</summary>
    internal void Stop()
    {
        LeavePeers();
        CountAwake(isAwake: false);
    }

    private void CountAwake(bool isAwake)
    {
        if (isAwake != _isCountedAwake)
        {
            _isCountedAwake = isAwake;
            _services.Awake.Add(isAwake ? 1 : -1);
        }
    }

    private void MonitorPeers()
    {
        (Term, NodeId?)? quiescedUnder = _core.IsResting ? (_core.Term, _core.Leader) : null;
        if (quiescedUnder == _quiescedUnder)
        {
            return;
        }

        LeavePeers();
        _quiescedUnder = quiescedUnder;
        IsLeader = _core.Role == Role.Leader;
        if (quiescedUnder is not null)
        {
            foreach (Member member in _core.Membership.Members)
            {
                Reliance reliance = _core.RelianceOn(member.Id);
                if (reliance != Reliance.None)
                {
                    _reliesOn.Add((member.Id, IncarnationOfLink(member.Id)));
                    _services.Rest.Enter(this, member.Id, reliance == Reliance.Absent, _electionTimeout);
                }
            }
        }
    }

    private void LeavePeers()
    {
        foreach ((NodeId peer, _) in _reliesOn)
        {
            _services.Rest.Leave(this, peer);
        }

        _reliesOn.Clear();
        ResumePongs();
    }

    private Incarnation IncarnationOfLink(NodeId peer) =>
        _services.Peers.LinkOf(peer)?.Incarnation ?? Incarnation.Unknown;

    private void ResumePongs()
    {
        if (_unnoticed is not null)
        {
            _unnoticed = null;
            _services.Rest.ResumePromise(this);
        }
    }
}
