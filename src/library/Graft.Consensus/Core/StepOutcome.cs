namespace Graft.Consensus;

/// <summary>
/// The result of processing a message. Every message from a peer yields one of these values, never an exception.
/// </summary>
public enum StepOutcome : byte
{
    /// <summary>The message was handled, possibly by replying with a rejection.</summary>
    Accepted,

    /// <summary>
    /// Dropped: the message replies to an older request, term or round. This is routine. Examples are a vote that
    /// arrives after the election is won, and a reply overtaken by a newer one.
    /// </summary>
    Stale,

    /// <summary>
    /// Dropped: the message is addressed to another incarnation of this node, or comes from an earlier incarnation of
    /// the sender.
    /// </summary>
    OtherIncarnation,

    /// <summary>Dropped: the message belongs to another cluster.</summary>
    ForeignCluster,

    /// <summary>
    /// Dropped: the message is addressed to another node, such as one that previously had this address.
    /// </summary>
    NotForUs,

    /// <summary>Dropped: the message claims to come from this node.</summary>
    FromSelf,

    /// <summary>Dropped: only a member may send this message, and the sender is not one.</summary>
    NotMember,

    /// <summary>
    /// Dropped: the fields are inconsistent, the kind is unknown, or the term is too far above ours to have been
    /// reached by elections.
    /// </summary>
    Malformed,

    /// <summary>Dropped: the message acknowledges or refers to something that this node never sent.</summary>
    BeyondOurLog,

    /// <summary>
    /// Dropped: the message contradicts a committed entry, or its sender has another leader's entries for one of our
    /// terms. The sender's history is not this node's, and an operator must investigate.
    /// </summary>
    ContradictsCommitted,

    /// <summary>
    /// Another node claims to be leader in the same term. A node must have voted twice, and an operator must
    /// investigate.
    /// </summary>
    SecondLeader,

    /// <summary>
    /// The peer no longer has entries that it acknowledged in the current incarnation. The peer's disk was rolled back
    /// or lost fsynced data.
    /// </summary>
    LostAcknowledged,

    /// <summary>The core stopped after a storage failure.</summary>
    Stopped,
}
