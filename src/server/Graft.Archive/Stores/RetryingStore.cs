namespace Graft.Archive;

/// <summary>Retries reads and listings after transient failures, so that a long restore survives an outage.</summary>
/// <remarks>
/// Until the storage has responded once, an unreachable storage is reported immediately, because the likely cause is a
/// wrong URL.
/// </remarks>
/// <param name="inner">The store, which is disposed with this one.</param>
/// <param name="time">The clock.</param>
internal sealed class RetryingStore(IArchiveStore inner, TimeProvider time) : IArchiveStore
{
    /// <summary>The attempts per call. The pauses between them add up to about half a minute.</summary>
    internal const int AttemptsMax = 8;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    private volatile bool _hasResponded;

    public string Location => inner.Location;

    public Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        inner.PutAsync(name, content, cancellation);

    public Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation) =>
        RetryAsync(() => inner.ReadAsync(name, offset, count, cancellation), cancellation);

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        RetryAsync(() => inner.ListPageAsync(prefix, after, cancellation), cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => inner.DeleteAsync(name, cancellation);

    public void Dispose() => inner.Dispose();

    private static bool IsTransient(ArchiveException exception) =>
        exception is { Error: ArchiveError.Unreadable, InnerException: ArchiveException cause }
            ? IsTransient(cause)
            : exception.Error is ArchiveError.Away or ArchiveError.Slow or ArchiveError.Failed;

    private async Task<T> RetryAsync<T>(Func<Task<T>> call, CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                T result = await call();
                _hasResponded = true;
                return result;
            }
            catch (ArchiveException exception)
                when ((_hasResponded || exception.IsTemporaryResponse)
                    && attempt < AttemptsMax
                    && IsTransient(exception)
                )
            {
                // A service that restarts returns errors first, and then refuses connections.
                _hasResponded = true;
                await Task.Delay(FirstPause * (1 << (attempt - 1)), time, cancellation);
            }
        }
    }
}
