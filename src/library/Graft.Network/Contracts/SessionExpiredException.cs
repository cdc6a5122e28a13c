namespace Graft;

/// <summary>
/// The session has expired or was closed, so this call had no effect. An earlier attempt with the same sequence number
/// may or may not have been applied.
/// </summary>
/// <param name="write">Identifies the command.</param>
public sealed class SessionExpiredException(WriteId write)
    : GraftException(
        $"Session {write.Session} has expired or was closed. Nothing was applied by this attempt, but the outcome "
            + $"of any earlier attempt with sequence number {write.Sequence} is unknown."
    )
{
    /// <summary>Gets the id of the command that was sent in the expired session.</summary>
    public WriteId Write { get; } = write;
}
