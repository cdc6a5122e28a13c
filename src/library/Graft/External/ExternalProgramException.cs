namespace Graft;

/// <summary>
/// The exception that is thrown when an external state machine program cannot be started, exits unexpectedly, times out
/// or violates the protocol. The program may or may not have executed the request.
/// </summary>
public sealed class ExternalProgramException : GraftException
{
    internal ExternalProgramException(string message)
        : base(message) { }

    internal ExternalProgramException(string message, Exception inner)
        : base(message, inner) { }

    /// <summary>Whether the program only timed out, so that the response may still arrive.</summary>
    internal bool IsLate { get; init; }
}
