namespace Graft;

/// <summary>
/// A read could not be served at the requested consistency level. Nothing was changed. Retry, or use a weaker level.
/// </summary>
/// <param name="reason">The reason for the failure.</param>
/// <param name="message">A description of the failure.</param>
public sealed class ReadFailedException(RejectReason reason, string message) : GraftException(message)
{
    /// <summary>
    /// Gets the reason, for example that there is no leader, the read timed out, the state machine has halted or is
    /// absent, the node is stopping, or the entry that the read had to see was lost.
    /// </summary>
    public RejectReason Reason { get; } = reason;

    /// <summary>
    /// The read's consistency level if a connected node had not finished the read when the client's timeout expired.
    /// Otherwise null: <see cref="RejectReason.TimedOut"/> is also the reason when no node is reachable.
    /// </summary>
    internal ReadConsistencyKind? UnfinishedLevel { get; init; }
}
