using Graft.Consensus;

namespace Graft;

/// <summary>Monitors the peers that quiesced groups rely on, for all groups of a node at once.</summary>
/// <remarks>
/// A quiesced group has no timer and sends no heartbeats. Instead, this monitor checks once per ping interval whether
/// each peer is alive, has been silent for an election timeout, has restarted with a new incarnation, or has come back
/// after an absence. Silence wakes the groups that need the peer to be alive, a return wakes those that quiesced
/// without the peer, and a restart wakes both. While no group is quiesced, the monitor has no timer either.
/// </remarks>
internal sealed class QuiescedPeerMonitor : Actor, IDeadline
{
    /// <summary>The interval at which nodes ping each other and check for pings, in election timeouts.</summary>
    /// <remarks>
    /// Pings are nearly the entire cost of an idle node. A silent peer is detected within 1.4 election timeouts.
    /// </remarks>
    internal const double Beat = 0.375;

    // A leader must notice that it may be replaced before a follower starts an election. So groups that this node leads
    // wake slightly earlier than the followers do, and use their own timers for the rest of the timeout.
    private const double LeaderTimeoutRatio = 0.9;

    private readonly NodeClock _clock;
    private readonly DeadlineQueue _deadlines;
    private readonly IPeers _peers;
    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, QuiescedGroupsByPeer> _watched = [];
    private readonly List<GroupQuiescence> _woken = [];
    private readonly Dictionary<GroupQuiescence, (NodeId Leader, Instant From)> _withheld = [];

    internal QuiescedPeerMonitor(
        NodeScheduler scheduler,
        INodeFailure failure,
        NodeClock clock,
        DeadlineQueue deadlines,
        IPeers peers
    )
        : base(scheduler, failure) => (_clock, _deadlines, _peers) = (clock, deadlines, peers);

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    void IDeadline.OnDeadline() => Schedule();

    /// <summary>Registers that a group relies on a peer, until the group calls <see cref="Leave"/>.</summary>
    /// <param name="group">The group. A repeated call replaces the earlier registration.</param>
    /// <param name="peer">The peer.</param>
    /// <param name="isAbsent">
    /// Whether the peer was absent when the group quiesced, so that only the peer's return matters.
    /// </param>
    /// <param name="timeout">How long the peer may be silent.</param>
    internal void Enter(GroupQuiescence group, NodeId peer, bool isAbsent, TimeSpan timeout)
    {
        Instant now = _clock.Now;
        lock (_gate)
        {
            if (!_watched.TryGetValue(peer, out QuiescedGroupsByPeer? watched))
            {
                watched = new QuiescedGroupsByPeer(_peers.IncarnationOf(peer)) { Reached = ReachedIncarnationOf(peer) };
                _watched.Add(peer, watched);
            }

            watched.Remove(group);
            (isAbsent ? watched.Absent : watched.Present).Add(group);
            watched.Timeout = timeout;
        }

        _deadlines.Set(this, now + (timeout * Beat));
    }

    /// <summary>Unregisters a group's reliance on a peer.</summary>
    internal void Leave(GroupQuiescence group, NodeId peer)
    {
        lock (_gate)
        {
            if (_watched.TryGetValue(peer, out QuiescedGroupsByPeer? watched))
            {
                watched.Remove(group);
                if (watched.IsEmpty)
                {
                    _watched.Remove(peer);
                }
            }
        }
    }

    /// <summary>
    /// Registers that, from the given time on, a leader's pings don't renew a follower's promise not to elect another
    /// leader, until the follower calls <see cref="ResumePromise"/>.
    /// </summary>
    internal void WithholdPromise(GroupQuiescence follower, NodeId leader, Instant from)
    {
        lock (_gate)
        {
            _withheld[follower] = (leader, from);
        }
    }

    /// <summary>Reverts <see cref="WithholdPromise"/>.</summary>
    internal void ResumePromise(GroupQuiescence follower)
    {
        lock (_gate)
        {
            _withheld.Remove(follower);
        }
    }

    /// <summary>
    /// Whether a ping from a peer now renews this node's promise not to elect another leader, in every group in which
    /// the peer may be a quiesced leader. Thread-safe.
    /// </summary>
    internal bool RenewsPromises(NodeId peer)
    {
        lock (_gate)
        {
            foreach ((NodeId leader, Instant from) in _withheld.Values)
            {
                if (leader == peer && from <= _clock.Now)
                {
                    return false;
                }
            }

            return true;
        }
    }

    private protected override void RunTurn()
    {
        Instant now = _clock.Now;
        Instant next = Instant.Never;
        lock (_gate)
        {
            foreach ((NodeId peer, QuiescedGroupsByPeer watched) in _watched)
            {
                Poll(peer, watched, now);
                next = watched.IsEmpty ? next : Instant.Earlier(next, NextPoll(peer, watched, now));
            }
        }

        // Wake outside the lock, because a waking group calls Leave.
        foreach (GroupQuiescence group in _woken)
        {
            group.WakeUp();
        }

        _woken.Clear();
        if (next != Instant.Never)
        {
            _deadlines.Set(this, next);
        }
    }

    private void Poll(NodeId peer, QuiescedGroupsByPeer watched, Instant now)
    {
        Incarnation incarnation = _peers.IncarnationOf(peer);
        Instant heardAt = _peers.HeardAt(peer);
        bool isHeard = now - heardAt < watched.Timeout;
        bool hasRestarted = incarnation != Incarnation.Unknown && incarnation != watched.PeerIncarnation;
        if (hasRestarted || !isHeard)
        {
            Wake(watched.Present);
        }
        else if (now - _peers.HasHeardUsAt(peer) >= watched.Timeout * LeaderTimeoutRatio)
        {
            // We hear from the peer, but the peer may not hear from us and may soon start an election.
            _woken.AddRange(watched.Present.Where(static group => group.IsLeader));
            watched.Present.RemoveWhere(static group => group.IsLeader);
        }

        // A node with nothing to send opens no connections and is never heard from: for example a learner, or a node
        // that doesn't campaign after losing its log. Detect the return of such a node on our outgoing connection.
        Incarnation reached = ReachedIncarnationOf(peer);
        bool isReached = reached != Incarnation.Unknown && reached != watched.Reached && !Planted.ReturnUnseenAtRest;
        watched.Reached = isReached ? reached : watched.Reached;
        if (hasRestarted || isHeard || isReached)
        {
            Wake(watched.Absent);
        }

        watched.PeerIncarnation = incarnation != Incarnation.Unknown ? incarnation : watched.PeerIncarnation;
    }

    private Instant NextPoll(NodeId peer, QuiescedGroupsByPeer watched, Instant now)
    {
        Instant next = now + (watched.Timeout * Beat);
        Instant end = _peers.HasHeardUsAt(peer) + (watched.Timeout * LeaderTimeoutRatio);
        return watched.Present.Count > 0 && end > now ? Instant.Earlier(next, end) : next;
    }

    private Incarnation ReachedIncarnationOf(NodeId peer) =>
        _peers.LinkOf(peer) is { IsConnected: true } link ? link.Incarnation : Incarnation.Unknown;

    private void Wake(HashSet<GroupQuiescence> groups)
    {
        _woken.AddRange(groups);
        groups.Clear();
    }
}
