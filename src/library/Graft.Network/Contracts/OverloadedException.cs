namespace Graft;

/// <summary>The node is at capacity. The call had no effect; retry after <see cref="RetryAfter"/>.</summary>
/// <param name="message">A description of the limit that was reached.</param>
/// <param name="retryAfter">The minimum delay before a retry.</param>
public sealed class OverloadedException(string message, TimeSpan retryAfter)
    : RejectedException(RejectReason.Overloaded, message)
{
    /// <summary>
    /// Gets the minimum delay before a retry. This is a hint: the node may still be overloaded by then.
    /// </summary>
    public TimeSpan RetryAfter { get; } = retryAfter;
}
