namespace Graft.Network;

/// <summary>The response to a call.</summary>
/// <param name="Status">
/// A host-defined status below <see cref="CallStatus.FirstReserved"/>, or a <see cref="CallStatus"/> value.
/// </param>
/// <param name="Body">
/// The opaque body, at most <see cref="WireLimits.CallBodyBytesMax"/> bytes. On the calling side, the caller owns the
/// memory.
/// </param>
/// <param name="RetryAfter">
/// The suggested delay before a retry, with millisecond precision, or zero for no suggestion.
/// </param>
internal readonly record struct CallReply(ushort Status, ReadOnlyMemory<byte> Body, TimeSpan RetryAfter = default)
{
    /// <summary>
    /// Whether the request had no side effects. If so, a server without buffer space for this response may ask the
    /// caller to retry. Server-side only; not transmitted.
    /// </summary>
    public bool ChangedNothing { get; init; }

    /// <summary>Whether the handler left work running, which the server must cancel. Not sent to the caller.</summary>
    internal bool CancelsWork { get; init; }

    /// <summary>
    /// Whether the handler's thread should write the response itself, instead of waking the write loop. Not sent to the
    /// caller.
    /// </summary>
    internal bool SendsAtOnce { get; init; }
}
