namespace Graft.Sqlite;

/// <summary>
/// The unread chunks of a response. The next chunk is fetched while the reader processes the last one.
/// </summary>
internal sealed class RemainingChunks : IAsyncDisposable
{
    private readonly CancellationTokenSource _fetchCancellation = new();
    private readonly IAsyncEnumerator<SqlAnswer> _chunks;
    private Func<SqlAnswer, SqlAnswer> _map = static chunk => chunk;
    private Task<bool> _next;

    internal RemainingChunks(IAsyncEnumerable<SqlAnswer> chunks)
    {
        _chunks = chunks.GetAsyncEnumerator(_fetchCancellation.Token);
        _next = _chunks.MoveNextAsync().AsTask();
    }

    /// <summary>Invoked if the chunks are lost, before the reader sees the exception.</summary>
    internal Func<ValueTask>? OnLost { private get; set; }

    /// <summary>Whether the statements are committed, and therefore must not be retried if a chunk is lost.</summary>
    internal bool IsCommitted { private get; set; }

    /// <summary>Whether it is already known that no chunk follows, as it is after a short response.</summary>
    internal async ValueTask<bool> HasEndedAsync() => _next.IsCompletedSuccessfully && !await _next;

    internal void AddMap(Func<SqlAnswer, SqlAnswer> map)
    {
        Func<SqlAnswer, SqlAnswer> earlier = _map;
        _map = chunk => map(earlier(chunk));
    }

    /// <summary>Returns the next chunk.</summary>
    /// <returns>Null if there are no more chunks.</returns>
    /// <exception cref="GraftException">The node that holds the response is unreachable.</exception>
    internal async Task<SqlAnswer?> TakeAsync(CancellationToken cancellation)
    {
        try
        {
            if (!await _next.WaitAsync(cancellation))
            {
                return null;
            }
        }
        catch (GraftException exception) when (IsCommitted)
        {
            throw new UnknownOutcomeException(exception.Message, default) { IsAnswerLost = true };
        }
        catch (GraftException) when (OnLost is not null)
        {
            await OnLost();
            throw;
        }

        SqlAnswer chunk = _chunks.Current;
        _next = _chunks.MoveNextAsync().AsTask();
        return _map(chunk);
    }

    /// <summary>Cancels the fetch of the next chunk. No further chunks arrive.</summary>
    internal void Cancel() => _fetchCancellation.Cancel();

    /// <summary>Makes the node discard the unread chunks, even while the next one is still being produced.</summary>
    public async ValueTask DisposeAsync()
    {
        // Don't use CancelAsync, which would run the callbacks on the thread pool, outside the current scheduling
        // context.
        Cancel();
        try
        {
            await _next;
        }
        catch (Exception exception)
            when (exception is GraftException or SqlFormatException or OperationCanceledException)
        {
            // The result is no longer needed.
        }

        await _chunks.DisposeAsync();
        _fetchCancellation.Dispose();
    }
}
