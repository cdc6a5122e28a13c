namespace Graft.Consensus;

/// <summary>A member's role in the incoming configuration, as opposed to its Raft role in a term.</summary>
public enum MemberRole
{
    /// <summary>Votes in elections, and counts toward the commit quorum.</summary>
    Voter,

    /// <summary>Receives the log but does not count toward any quorum (thesis §4.2.1, "non-voting").</summary>
    Learner,

    /// <summary>A learner that the leader automatically promotes to voter once it has caught up.</summary>
    Joining,

    /// <summary>
    /// Votes in the outgoing half of a joint configuration, and is removed when the joint phase ends.
    /// </summary>
    Leaving,
}
