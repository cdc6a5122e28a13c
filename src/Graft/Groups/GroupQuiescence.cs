using Graft.Consensus;

namespace Graft;

/// <summary>
/// The host's side of quiescence: while the core is quiesced, monitors the liveness of the peers that the group relies
/// on (docs/internals/protocol.md, "Quiescence").
/// </summary>
internal sealed class GroupQuiescence
{
    private readonly GroupServices _services;
    private readonly RaftCore _core;
    private readonly GroupInbox _inbox;
    private readonly TimeSpan _electionTimeout;
    private readonly List<NodeId> _reliesOn = [];
    private readonly Action<Instant> _wake;
    private (Term Term, NodeId? Leader)? _quiescedUnder;

    internal GroupQuiescence(GroupServices services, RaftCore core, GroupInbox inbox, TimeSpan electionTimeout)
    {
        (_services, _core, _inbox, _electionTimeout) = (services, core, inbox, electionTimeout);
        _wake = core.Wake;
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
        if (!_core.IsResting)
        {
            return;
        }

        foreach (NodeId peer in _reliesOn)
        {
            // A follower's election timeout runs from the last message received from the leader, so the leader must not
            // measure from any later time.
            Instant heard = IsLeader ? _services.Peers.HasHeardUsAt(peer) : _services.Peers.HeardAt(peer);
            _core.Vouch(peer, Instant.Earlier(heard, now), now);
        }
    }

    /// <summary>Starts or stops monitoring the peers as the core enters or leaves quiescence.</summary>
    internal void FollowCore()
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
                    _reliesOn.Add(member.Id);
                    _services.Rest.Enter(this, member.Id, reliance == Reliance.Absent, _electionTimeout);
                }
            }
        }
    }

    /// <summary>Stops monitoring all peers.</summary>
    internal void LeavePeers()
    {
        foreach (NodeId peer in _reliesOn)
        {
            _services.Rest.Leave(this, peer);
        }

        _reliesOn.Clear();
    }
}
