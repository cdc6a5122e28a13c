using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The chunks of a response after the first.</summary>
/// <param name="chunks">The chunk enumerator.</param>
/// <param name="next">The pending fetch of the next chunk.</param>
/// <param name="fetchCancellation">Cancels the pending fetch.</param>
internal sealed class RemainingChunks(
    IAsyncEnumerator<SqlAnswer> chunks,
    Task<bool> next,
    CancellationTokenSource fetchCancellation
) : IAsyncDisposable
{
    private Task<bool>? _next = next;

    /// <summary>Returns the next chunk.</summary>
    /// <returns>Null if there are no more chunks.</returns>
    /// <exception cref="GraftException">The node that holds the response is unreachable.</exception>
    internal async Task<SqlAnswer?> TakeAsync(CancellationToken cancellation)
    {
        if (_next is null || !await _next.WaitAsync(cancellation))
        {
            _next = null;
            return null;
        }

        SqlAnswer chunk = chunks.Current;
        _next = chunks.MoveNextAsync().AsTask();
        return chunk;
    }

    /// <summary>Cancels the fetch of the next chunk. No further chunks arrive.</summary>
    internal void Cancel() => fetchCancellation.Cancel();

    /// <summary>Makes the node discard the unread chunks, even while the next one is still being produced.</summary>
    public async ValueTask DisposeAsync()
    {
        // Don't use CancelAsync, which would run the callbacks on the thread pool, outside the current scheduling
        // context.
        Cancel();
        try
        {
            await (_next ?? Task.CompletedTask);
        }
        catch (Exception exception) when (FailureMap.CanMap(exception) || exception is OperationCanceledException)
        {
            // The result is no longer needed.
        }

        await chunks.DisposeAsync();
        fetchCancellation.Dispose();
    }
}
