using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The chunks of a response after the first.</summary>
/// <param name="pieces">The chunk enumerator.</param>
/// <param name="next">The pending fetch of the next chunk.</param>
/// <param name="unwanted">Cancels the pending fetch.</param>
internal sealed class RemainingChunks(
    IAsyncEnumerator<SqlAnswer> pieces,
    Task<bool> next,
    CancellationTokenSource unwanted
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

        SqlAnswer piece = pieces.Current;
        _next = pieces.MoveNextAsync().AsTask();
        return piece;
    }

    /// <summary>Cancels the fetch of the next chunk. No further chunks arrive.</summary>
    internal void Cancel() => unwanted.Cancel();

    /// <summary>Makes the node discard the unread chunks, even if it is still producing the next one.</summary>
    public async ValueTask DisposeAsync()
    {
        // CancelAsync would continue on another context.
        Cancel();
        try
        {
            await (_next ?? Task.CompletedTask);
        }
        catch (Exception unheard) when (FailureMap.CanMap(unheard) || unheard is OperationCanceledException)
        {
            // The result is no longer needed.
        }

        await pieces.DisposeAsync();
        unwanted.Dispose();
    }
}
