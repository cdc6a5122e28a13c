namespace Graft.Consensus;

/// <summary>The role of a node in its current term (thesis §3.3; §9.6 for the pre-candidate).</summary>
public enum Role : byte
{
    /// <summary>Follows a leader, or waits for one.</summary>
    Follower,

    /// <summary>Requests pre-votes, without incrementing its term.</summary>
    PreCandidate,

    /// <summary>Requests votes in its current term.</summary>
    Candidate,

    /// <summary>The leader of its current term.</summary>
    Leader,
}
