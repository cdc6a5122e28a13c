using Graft.Consensus;

namespace Graft;

/// <summary>The call was rejected and will never take effect. Retrying is safe.</summary>
/// <remarks>
/// This covers only the current call. See <see cref="RejectReason"/> for the cases in which an earlier call with the
/// same sequence number, or a preparatory step, may have taken effect.
/// </remarks>
public class RejectedException : GraftException
{
    /// <summary>Creates the exception, on the rejecting node or from a received rejection.</summary>
    /// <param name="reason">The reason for the rejection.</param>
    /// <param name="message">The error message, with the expected state, the actual state and the remedy.</param>
    /// <param name="leader">The leader, if known and relevant.</param>
    public RejectedException(RejectReason reason, string message, NodeId? leader = null)
        : base(message) => (Reason, Leader) = (reason, leader);

    /// <summary>Gets the machine-readable reason for the rejection.</summary>
    public RejectReason Reason { get; }

    /// <summary>Gets the node to retry on, if known.</summary>
    public NodeId? Leader { get; }

    /// <summary>
    /// For <see cref="RejectReason.DiskFull"/>, how much smaller the state must become. Zero if a smaller state
    /// wouldn't help, or if another node rejected the call.
    /// </summary>
    internal long ExcessBytes { get; init; }
}
