namespace Graft;

/// <summary>
/// A pending digest of the state as of <see cref="IDigest.BeginDigestAsync"/>. Disposed after being computed or
/// abandoned.
/// </summary>
public interface IStateDigest : IDisposable
{
    /// <summary>
    /// Computes the digest. Runs concurrently with the state machine, on a thread that this method may occupy for a
    /// long time.
    /// </summary>
    /// <remarks>
    /// If this method throws, the node takes no part in this comparison. The state machine keeps running.
    /// </remarks>
    /// <param name="cancellation">Canceled when the node is stopping.</param>
    /// <returns>
    /// A value that must be the same for equal states on every node and machine, whether the state was reached through
    /// commands or a snapshot. The value must therefore not depend on memory addresses or hash table order.
    /// </returns>
    ValueTask<UInt128> ComputeAsync(CancellationToken cancellation);
}
