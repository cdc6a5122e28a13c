namespace Graft;

/// <summary>
/// The session is no longer known, so this call had no effect. An earlier attempt with the same sequence number may or
/// may not have taken effect.
/// </summary>
/// <param name="write">Identifies the command.</param>
public sealed class SessionExpiredException(WriteId write)
    : GraftException(
        $"Session {write.Session} has expired or was closed. Nothing was done now; whether number {write.Sequence} was done earlier isn't known."
    )
{
    /// <summary>Gets the id of the command that was sent in the expired session.</summary>
    public WriteId Write { get; } = write;
}
