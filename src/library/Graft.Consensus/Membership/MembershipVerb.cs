namespace Graft.Consensus;

/// <summary>The operation that a <see cref="MembershipChange"/> applies to one node.</summary>
public enum MembershipVerb
{
    /// <summary>Adds the node as a learner, and promotes it to voter once it has caught up.</summary>
    Add,

    /// <summary>Adds the node as a learner that is not promoted automatically.</summary>
    AddLearner,

    /// <summary>Like <see cref="Add"/>, but the node stores no payloads.</summary>
    AddWitness,

    /// <summary>Promotes a caught-up learner to voter immediately.</summary>
    Promote,

    /// <summary>
    /// Demotes a voter to learner. A learner still receives the log but does not count toward any quorum.
    /// </summary>
    Demote,

    /// <summary>Removes the node.</summary>
    Remove,
}
