namespace Graft.Consensus;

/// <summary>
/// A majority of the new voters and, while a change is in progress, also of the old ones (thesis §4.3).
/// </summary>
/// <remarks>Outside a change, <see cref="Outgoing"/> is the empty set, which is always satisfied.</remarks>
public readonly record struct JointQuorum(MajorityQuorum Incoming, MajorityQuorum Outgoing)
{
    /// <summary>Returns the largest value that a majority of both halves has reached.</summary>
    public ulong Reached(Span<ulong> incoming, Span<ulong> outgoing) =>
        Math.Min(Incoming.Reached(incoming), Outgoing.Reached(outgoing));

    /// <summary>Combines the outcomes of a vote that must be won in both halves.</summary>
    public static QuorumOutcome Both(QuorumOutcome incoming, QuorumOutcome outgoing) =>
        incoming == QuorumOutcome.Lost || outgoing == QuorumOutcome.Lost ? QuorumOutcome.Lost
        : incoming == QuorumOutcome.Won && outgoing == QuorumOutcome.Won ? QuorumOutcome.Won
        : QuorumOutcome.Pending;
}
