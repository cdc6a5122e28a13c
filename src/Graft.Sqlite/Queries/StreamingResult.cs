namespace Graft.Sqlite;

/// <summary>
/// A result that is consumed in chunks while SQLite may still be producing it. Only one consumer is allowed.
/// </summary>
/// <param name="pieces">The chunks.</param>
/// <param name="running">Completes when no more chunks will arrive, and carries any error.</param>
/// <param name="wanted">Canceled when the consumer stops reading.</param>
internal sealed class StreamingResult(ResultChunks pieces, Task running, CancellationTokenSource? wanted = null)
    : IAsyncDisposable
{
    private bool _disposed;

    /// <summary>Takes the next chunk.</summary>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal async ValueTask<(ReadOnlyMemory<byte> Bytes, bool IsLast)> TakeAsync()
    {
        if (await pieces.TakeAsync() is { } piece)
        {
            return piece;
        }

        await running;
        throw new InvalidOperationException("The last piece was taken before.");
    }

    /// <summary>Decodes the chunks. Enumerate only once; this object is disposed afterwards.</summary>
    internal async IAsyncEnumerable<SqlAnswer> ReadAsync()
    {
        try
        {
            bool isLast = false;
            while (!isLast)
            {
                (ReadOnlyMemory<byte> piece, isLast) = await TakeAsync();
                yield return SqlAnswerCodec.Decode(piece);
            }
        }
        finally
        {
            await DisposeAsync();
        }
    }

    /// <summary>Stops the query, so that the reader does not keep waiting for a consumer that stopped early.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        Abandon();
        try
        {
            await running;
        }
#pragma warning disable CA1031 // Any error was already reported to the consumer.
        catch (Exception)
#pragma warning restore CA1031
        { }

        pieces.Dispose();
        wanted?.Dispose();
    }

    /// <summary>Signals that the consumer has stopped reading. The object must still be disposed.</summary>
    internal void Abandon()
    {
        wanted?.Cancel();
        pieces.Abandon();
    }
}
