namespace Graft.Consensus;

/// <summary>Thrown when the core reaches a state that the protocol rules out.</summary>
/// <remarks>
/// The core's output can no longer be trusted, so the host must exit the process without sending or writing anything
/// more. The data on disk stays valid, because every vote and acknowledgement was durable before it was sent.
/// </remarks>
internal sealed class InvariantViolationException : Exception
{
    /// <summary>Creates the exception with a default message.</summary>
    public InvariantViolationException() { }

    /// <summary>Creates the exception with a message, as <see cref="Invariant"/> does.</summary>
    /// <param name="message">The violated condition and the values involved.</param>
    public InvariantViolationException(string message)
        : base(message) { }

    /// <summary>Creates the exception with a message and a cause.</summary>
    /// <param name="message">The violated condition.</param>
    /// <param name="innerException">The exception that caused this one.</param>
    public InvariantViolationException(string message, Exception innerException)
        : base(message, innerException) { }
}
