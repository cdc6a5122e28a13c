namespace Graft.Consensus;

/// <summary>
/// The reason why a membership change was rejected. Nothing was appended. The numeric values are part of the wire
/// format.
/// </summary>
/// <remarks>
/// Values from 64 upwards come from the host, which knows addresses and reachability. The core never returns them.
/// </remarks>
public enum MembershipRefusal : byte
{
    /// <summary>The change was accepted.</summary>
    None = 0,

    /// <summary>This node is not the leader. Retry on the leader.</summary>
    NotLeader = 1,

    /// <summary>The core stopped after a storage failure.</summary>
    Stopped = 2,

    /// <summary>An earlier change is uncommitted or still in its joint phase. Wait for it to complete.</summary>
    ChangeInProgress = 3,

    /// <summary>
    /// The leader has not yet committed an entry in its own term, which takes about one round trip. Without this wait,
    /// the change might have no quorum in common with an earlier leader's change that only that leader knows of
    /// (Ongaro, raft-dev, 2015).
    /// </summary>
    NoOwnTermCommit = 4,

    /// <summary>
    /// The configuration has changed since the caller read it (compare-and-set). Read the current configuration and
    /// retry.
    /// </summary>
    IndexMismatch = 5,

    /// <summary>A leadership transfer is in progress. Retry on the next leader.</summary>
    TransferInProgress = 6,

    /// <summary>The uncommitted part of the log is at its limit; retry later.</summary>
    Overloaded = 7,

    /// <summary>The change has no edits, or its result equals the current configuration.</summary>
    NothingToChange = 8,

    /// <summary>Two edits refer to the same node.</summary>
    EditedTwice = 9,

    /// <summary>The node to add is already a member.</summary>
    AlreadyMember = 10,

    /// <summary>The node to promote, demote or remove is not a member.</summary>
    NotMember = 11,

    /// <summary>The node to promote is not a learner.</summary>
    NotLearner = 12,

    /// <summary>The node to demote is not a voter.</summary>
    NotVoter = 13,

    /// <summary>
    /// The learner has not caught up in this term, so a quorum that needed this member could not commit.
    /// </summary>
    NotCaughtUp = 14,

    /// <summary>No voter that stores payloads would remain, so the cluster could never elect a leader again.</summary>
    NoVoterLeft = 15,

    /// <summary>Witnesses alone would form a quorum, so a committed payload might be stored nowhere.</summary>
    TooManyWitnesses = 16,

    /// <summary>
    /// There would be more than <see cref="Membership.MembersMax"/> members, including departing ones.
    /// </summary>
    TooManyMembers = 17,

    /// <summary>The node to add has no known address, so no leader could reach it.</summary>
    NoAddress = 64,

    /// <summary>
    /// The voters that are currently reachable would not form a quorum of the new configuration. The change can be
    /// forced.
    /// </summary>
    QuorumUnreachable = 65,

    /// <summary>
    /// The change would remove the leader's vote, and no other voter can take over or the leadership transfer failed.
    /// The change can be forced.
    /// </summary>
    HandoverFailed = 66,
}
