namespace Graft.Consensus;

/// <summary>Tracks every member's progress, and computes the values that a quorum has reached.</summary>
/// <remarks>Sorted by ID like the membership, so that messages are sent in a deterministic order.</remarks>
internal sealed class ProgressTracker
{
    private Progress[] _all = [];
    private int[] _incoming = [];
    private int[] _outgoing = [];
    private JointQuorum _quorum;

    internal ReadOnlySpan<Progress> All => _all;

    internal bool HasWitness { get; private set; }

    /// <summary>The voters that store full entries, for each half of the configuration.</summary>
    internal (DataReplicaSet Incoming, DataReplicaSet Outgoing) Copies { get; private set; } =
        (DataReplicaSet.None, DataReplicaSet.None);

    internal Progress? Find(NodeId id)
    {
        foreach (Progress progress in _all)
        {
            if (progress.Id == id)
            {
                return progress;
            }
        }

        return null;
    }

    /// <summary>
    /// Applies a new configuration. Existing members keep their progress, and new ones start at the end of the log.
    /// </summary>
    internal void Adopt(Membership membership, RaftOptions options, LogIndex last, Instant now)
    {
        var next = new Progress[membership.Members.Length];
        for (int i = 0; i < next.Length; i++)
        {
            Member member = membership.Members[i];
            next[i] = Find(member.Id) ?? new Progress(member.Id, last.Next, options, last, now);
            next[i].IsWitness = member.IsWitness;
            next[i].IsNonVoter = !member.IsVoter;
        }

        _all = next;
        HasWitness = Array.Exists(next, static progress => progress.IsWitness);
        _incoming = Slots(membership.IncomingVoters);
        _outgoing = Slots(membership.OutgoingVoters);
        _quorum = membership.Quorum;
        Copies = (
            new DataReplicaSet(Array.ConvertAll(_incoming, slot => next[slot])),
            new DataReplicaSet(Array.ConvertAll(_outgoing, slot => next[slot]))
        );
    }

    /// <summary>
    /// The highest index that a quorum has stored. Only voters count, and a joint configuration needs both halves
    /// (thesis §3.5, §4.3).
    /// </summary>
    internal LogIndex Stored()
    {
        Span<ulong> incoming = stackalloc ulong[_incoming.Length];
        Span<ulong> outgoing = stackalloc ulong[_outgoing.Length];
        Fill(incoming, _incoming);
        Fill(outgoing, _outgoing);
        if (Planted.JointCountsIncomingOnly)
        {
            outgoing.Fill(ulong.MaxValue);
        }

        return new LogIndex(_quorum.Reached(incoming, outgoing));

        void Fill(Span<ulong> values, int[] slots)
        {
            for (int i = 0; i < slots.Length; i++)
            {
                values[i] = _all[slots[i]].Match.Value;
            }
        }
    }

    /// <summary>The highest round that a quorum has confirmed.</summary>
    internal ulong ConfirmedRound()
    {
        Span<ulong> incoming = stackalloc ulong[_incoming.Length];
        Span<ulong> outgoing = stackalloc ulong[_outgoing.Length];
        Fill(incoming, _incoming);
        Fill(outgoing, _outgoing);
        return _quorum.Reached(incoming, outgoing);

        void Fill(Span<ulong> values, int[] slots)
        {
            for (int i = 0; i < slots.Length; i++)
            {
                values[i] = _all[slots[i]].Support.ConfirmedRound;
            }
        }
    }

    /// <summary>The latest instant at or after which a quorum has been heard from.</summary>
    internal Instant QuorumContact()
    {
        Span<ulong> incoming = stackalloc ulong[_incoming.Length];
        Span<ulong> outgoing = stackalloc ulong[_outgoing.Length];
        Fill(incoming, _incoming);
        Fill(outgoing, _outgoing);
        return FromOrdered(_quorum.Reached(incoming, outgoing));

        void Fill(Span<ulong> values, int[] slots)
        {
            for (int i = 0; i < slots.Length; i++)
            {
                values[i] = ToOrdered(_all[slots[i]].LastContact);
            }
        }
    }

    /// <summary>The instant until which a quorum has promised not to vote for other candidates.</summary>
    internal Instant QuorumPromise(RaftOptions options)
    {
        Span<ulong> incoming = stackalloc ulong[_incoming.Length];
        Span<ulong> outgoing = stackalloc ulong[_outgoing.Length];
        Fill(incoming, _incoming);
        Fill(outgoing, _outgoing);
        return FromOrdered(_quorum.Reached(incoming, outgoing));

        void Fill(Span<ulong> values, int[] slots)
        {
            for (int i = 0; i < slots.Length; i++)
            {
                Progress voter = _all[slots[i]];
                TimeSpan promise = options.LeaseOf(voter.Support.ShorterTimeout ?? options.ElectionTimeout);
                values[i] = ToOrdered(voter.Support.FollowedAt + promise);
            }
        }
    }

    // An Instant may be negative. Adding 2^63 gives an unsigned number and preserves the order.
    private static ulong ToOrdered(Instant instant) => unchecked((ulong)instant.Ticks ^ (1UL << 63));

    private static Instant FromOrdered(ulong value) => new(unchecked((long)(value ^ (1UL << 63))));

    private int[] Slots(ReadOnlySpan<NodeId> voters)
    {
        int[] slots = new int[voters.Length];
        for (int i = 0; i < slots.Length; i++)
        {
            NodeId voter = voters[i];
            slots[i] = Array.FindIndex(_all, progress => progress.Id == voter);
        }

        return slots;
    }
}
