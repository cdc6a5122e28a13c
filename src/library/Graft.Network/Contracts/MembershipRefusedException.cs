using Graft.Consensus;

namespace Graft;

/// <summary>
/// A membership change was rejected, and no configuration was appended. The same exception is thrown on the leader and
/// for remote callers.
/// </summary>
/// <remarks>
/// Preparatory steps may have taken effect: node addresses may have been announced through the log, and leadership may
/// have been transferred.
/// </remarks>
public sealed class MembershipRefusedException : RejectedException
{
    /// <summary>Creates the exception, on the refusing node or from a received refusal.</summary>
    /// <param name="refusal">The reason for the refusal.</param>
    /// <param name="message">The error message, with the expected state, the actual state and the remedy.</param>
    /// <param name="index">The log index of the configuration at the time of the refusal, or zero if unknown.</param>
    /// <param name="leader">The leader, if known.</param>
    public MembershipRefusedException(MembershipRefusal refusal, string message, LogIndex index, NodeId? leader)
        : base(ReasonOf(refusal), message, leader) => (Refusal, Index) = (refusal, index);

    /// <summary>Gets the machine-readable reason for the refusal.</summary>
    public MembershipRefusal Refusal { get; }

    /// <summary>
    /// Gets the log index of the configuration at the time of the refusal. After
    /// <see cref="MembershipRefusal.IndexMismatch"/>, review that configuration before retrying.
    /// </summary>
    public LogIndex Index { get; }

    // Transient refusals map to the same reasons as for writes, so callers know to wait or try another node.
    private static RejectReason ReasonOf(MembershipRefusal refusal) =>
        refusal switch
        {
            MembershipRefusal.NotLeader => RejectReason.NotLeader,
            MembershipRefusal.NoOwnTermCommit or MembershipRefusal.TransferInProgress => RejectReason.NoLeader,
            MembershipRefusal.Overloaded => RejectReason.Overloaded,
            _ => RejectReason.MembersRefused,
        };
}
