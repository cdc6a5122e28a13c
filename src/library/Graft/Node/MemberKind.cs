namespace Graft;

/// <summary>Specifies a node's role in a group.</summary>
public enum MemberKind
{
    /// <summary>Votes, stores the full log, and can become leader.</summary>
    Voter,

    /// <summary>Receives and applies the full log, but does not count toward any quorum.</summary>
    Learner,

    /// <summary>
    /// Votes but stores no commands. A witness counts toward the quorum, but has no state to serve requests from.
    /// </summary>
    Witness,
}
