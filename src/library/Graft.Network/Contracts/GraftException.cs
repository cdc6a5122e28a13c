using Graft.Network;

namespace Graft;

/// <summary>
/// The base class for failed calls. Each derived type defines the guarantees about the call's outcome.
/// </summary>
public abstract class GraftException : Exception
{
    /// <param name="message">A description of the failure and of the call's outcome.</param>
    protected GraftException(string message)
        : base(message) { }

    /// <param name="message">A description of the failure and of the call's outcome.</param>
    /// <param name="inner">The underlying exception.</param>
    protected GraftException(string message, Exception inner)
        : base(message, inner) { }

    /// <summary>
    /// The error of the last attempt, if the message is a summary of several attempts followed by that error.
    /// </summary>
    internal string? LastError { get; init; }

    /// <summary>Whether the call ended early, because every node had a <see cref="TlsMismatch"/>.</summary>
    internal bool IsTlsMismatch { get; init; }

    /// <summary>Whether the call ended early, because only nodes of an unsupported release responded.</summary>
    internal bool IsOlderRelease { get; init; }
}
