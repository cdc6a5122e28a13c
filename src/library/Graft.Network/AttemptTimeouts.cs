namespace Graft.Network;

/// <summary>Lengthens a client's attempts, which would otherwise all time out while commits are slow.</summary>
internal static class AttemptTimeouts
{
    // Beyond this, a longer attempt would mainly delay the failover from an unresponsive node.
    private static readonly TimeSpan DoublesBelow = TimeSpan.FromSeconds(10);

    /// <summary>Returns the timeout for the attempt that follows a failed one.</summary>
    /// <param name="timeout">The timeout of the failed attempt.</param>
    /// <param name="elapsed">Its duration. The node may give up shortly before the client does.</param>
    internal static TimeSpan After(TimeSpan timeout, TimeSpan elapsed) =>
        elapsed >= timeout * 0.75 && timeout < DoublesBelow ? timeout * 2 : timeout;
}
