namespace Graft;

/// <summary>
/// Computes a short digest of a state machine's state, so that nodes can compare their states at the same entry.
/// Implement this interface in addition to <see cref="IStateMachine"/>.
/// </summary>
/// <remarks>
/// <see cref="NodeOptions.CompareInterval"/> controls how often states are compared. A node whose state differs from
/// that of a majority of voters stops applying entries until it has a snapshot from one of those voters
/// (<see cref="ApplyHaltedException"/>). Every difference raises <see cref="GroupAlarmKind.StatesDiffer"/>.
/// </remarks>
public interface IDigest
{
    /// <summary>
    /// Starts a digest of the current state. Must return quickly, because commands wait for this call. The digest is
    /// then computed while commands continue to be applied.
    /// </summary>
    /// <remarks>
    /// Never called concurrently with another call to the state machine, except for queries if
    /// <see cref="IDiskStateMachine.QueriesRunBeside"/> is true. Must not modify the state. If this method throws, the
    /// node takes no part in this comparison, and the state machine keeps running.
    /// </remarks>
    /// <returns>
    /// The digest to compute, or null if the state machine has none, in which case this method is not called again.
    /// </returns>
    ValueTask<IStateDigest?> BeginDigestAsync();
}
