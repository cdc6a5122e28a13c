namespace Graft.Consensus;

/// <summary>The votes of one campaign, recorded per voter so that a duplicate reply counts once.</summary>
internal sealed class VoteTally
{
    private readonly SortedDictionary<NodeId, bool> _votes = [];

    /// <summary>The number of members that have replied.</summary>
    internal int Replies => _votes.Count;

    internal int Grants
    {
        get
        {
            int grants = 0;
            foreach (KeyValuePair<NodeId, bool> vote in _votes)
            {
                grants += vote.Value ? 1 : 0;
            }

            return grants;
        }
    }

    /// <summary>Records a vote. Only a voter's first reply counts.</summary>
    internal void Record(NodeId voter, bool granted) => _votes.TryAdd(voter, granted);

    /// <summary>Forgets a voter's rejection, so that its next reply counts.</summary>
    /// <returns>False if the voter has already granted its vote.</returns>
    internal bool TryReopen(NodeId voter)
    {
        if (_votes.TryGetValue(voter, out bool isGranted) && isGranted)
        {
            return false;
        }

        _votes.Remove(voter);
        return true;
    }

    /// <summary>
    /// Returns the outcome of the vote. Counts only the voters of <paramref name="membership"/>, separately for the
    /// incoming and outgoing halves of a joint configuration.
    /// </summary>
    internal QuorumOutcome Outcome(Membership membership)
    {
        // An empty half always wins. That is correct for the outgoing half, but an empty incoming half must never elect
        // a leader.
        Invariant.Check(membership.IncomingVoters.Length > 0);
        JointQuorum quorum = membership.Quorum;
        QuorumOutcome incoming = Half(membership.IncomingVoters, quorum.Incoming);
        QuorumOutcome outgoing = Planted.VoteCountsIncomingOnly
            ? QuorumOutcome.Won
            : Half(membership.OutgoingVoters, quorum.Outgoing);
        return JointQuorum.Both(incoming, outgoing);
    }

    private QuorumOutcome Half(ReadOnlySpan<NodeId> voters, MajorityQuorum quorum)
    {
        int granted = 0;
        int refused = 0;
        foreach (NodeId voter in voters)
        {
            if (_votes.TryGetValue(voter, out bool isGranted))
            {
                granted += isGranted ? 1 : 0;
                refused += isGranted ? 0 : 1;
            }
        }

        if (Planted.VotesOfNonVotersCount)
        {
            granted = Math.Min(Grants, quorum.Voters - refused);
        }

        return quorum.Outcome(granted, refused);
    }
}
