namespace Graft;

/// <summary>
/// The outcome of a command is unknown: the command may have been appended to a log, and may or may not take effect,
/// now or later.
/// </summary>
/// <remarks>
/// Do not resend a non-idempotent command as a new command. Either pass <see cref="Write"/> to <c>ResolveAsync</c>, or
/// resend the command in the same session with the same sequence number, in which case it takes effect exactly once.
/// </remarks>
/// <param name="message">A description of the failure.</param>
/// <param name="write">Identifies the command.</param>
public sealed class UnknownOutcomeException(string message, WriteId write) : GraftException(message)
{
    /// <summary>
    /// Gets the command's id, for <c>ResolveAsync</c>. A membership change may have neither a sequence number nor a log
    /// position; inspect the configuration instead.
    /// </summary>
    public WriteId Write { get; } = write;

    /// <summary>
    /// Whether the command took effect but the result is unavailable, usually because it was too large to transmit or
    /// retain. A retry fails in the same way.
    /// </summary>
    public bool IsAnswerLost { get; init; }

    /// <summary>
    /// Whether the group no longer remembers the command's sequence number, so the outcome cannot be determined. A
    /// retry fails in the same way.
    /// </summary>
    public bool IsForgotten { get; init; }

    /// <summary>
    /// Whether the command only commits the caller's request, so that its result is not the result of that request.
    /// </summary>
    internal bool IsCommitOnly { get; set; }

    /// <summary>Creates the error for an attempt to resolve a write that may have been sent elsewhere.</summary>
    internal static UnknownOutcomeException OfOtherOrigin(WriteId id) =>
        new(
            "The outcome of the write cannot be determined, because its ID comes from another cluster or group, or "
                + "from an older release. A restore may have included the write. Check the data before you retry.",
            id
        )
        {
            IsForgotten = true,
        };

    /// <summary>Creates the error for an attempt to resolve a write whose session has expired.</summary>
    internal static UnknownOutcomeException OfExpiredSession(WriteId id) =>
        new(
            $"Session {id.Session} has expired, was closed, or belongs to another account or cluster, so the outcome "
                + "of the write can no longer be determined here. Check the data before you retry.",
            id
        )
        {
            IsForgotten = true,
        };
}
