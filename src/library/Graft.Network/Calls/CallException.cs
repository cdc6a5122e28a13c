namespace Graft.Network;

/// <summary>
/// A call that received no response. The derived type indicates whether the server may have received the request.
/// </summary>
internal abstract class CallException : IOException
{
    private protected CallException(string message)
        : base(message) { }
}

/// <summary>The request never left this process, and is safe to retry on the same node or another.</summary>
internal sealed class CallNotSentException : CallException
{
    internal CallNotSentException(string message)
        : base(message) { }
}

/// <summary>The outcome is unknown: the request may have been received and may take effect now or later.</summary>
internal sealed class CallUnansweredException : CallException
{
    internal CallUnansweredException(string message)
        : base(message) { }

    /// <summary>
    /// Waits for the response to a call that has an extension and is still running. Must be called once. Null if the
    /// call was abandoned.
    /// </summary>
    internal Func<CancellationToken, Task<CallReply>>? KeepWaiting { get; init; }
}
