using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// A result that is consumed in chunks while SQLite may still be producing rows. Only one consumer is allowed.
/// </summary>
/// <param name="chunks">The chunks.</param>
/// <param name="running">Completes when no more chunks will arrive, and carries any error.</param>
/// <param name="queryCancellation">Canceled when the consumer stops reading.</param>
internal sealed class StreamingResult(
    ResultChunks chunks,
    Task running,
    CancellationTokenSource? queryCancellation = null
) : IAsyncDisposable
{
    private static readonly TimeSpan UnreadLifetime = TimeSpan.FromMinutes(1);

    private ITimer? _expiry;

    // Set by the first of the enumerator and the expiry, which then disposes this object.
    private bool _isClaimed;
    private bool _disposed;

    /// <summary>Called whenever the consumer asks for a chunk.</summary>
    internal Action? OnTake { get; init; }

    /// <summary>Waits for the first chunk. A short result resumes the caller on the query's thread.</summary>
    internal Task WaitForFirstAsync() => chunks.WaitForFirstAsync(running);

    /// <inheritdoc cref="ResultChunks.WaitUntilReadyAsync"/>
    internal ValueTask WaitUntilReadyAsync() => chunks.WaitUntilReadyAsync();

    /// <summary>Disposes a large result unless <see cref="ReadAsync"/> is enumerated within a minute.</summary>
    internal void ExpireUnlessRead(TimeProvider time)
    {
        _expiry = chunks.IsLarge ? time.CreateTimer(Expire, null, UnreadLifetime, Timeout.InfiniteTimeSpan) : null;

        void Expire(object? state)
        {
            if (!Interlocked.Exchange(ref _isClaimed, true))
            {
                _ = DisposeAsync().AsTask();
            }
        }
    }

    /// <summary>Takes the next chunk.</summary>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal async ValueTask<(ReadOnlyMemory<byte> Bytes, bool IsLast)> TakeAsync()
    {
        OnTake?.Invoke();
        if (await chunks.TakeAsync() is { } chunk)
        {
            return chunk;
        }

        await running;
        throw new InvalidOperationException("The last chunk has already been read.");
    }

    /// <summary>Decodes the chunks. Enumerate only once; this object is disposed afterwards.</summary>
    internal async IAsyncEnumerable<SqlAnswer> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isClaimed, true))
        {
            throw new ReadFailedException(
                RejectReason.TimedOut,
                "The result has already been read, or has expired after a minute. Run the query again."
            );
        }

        try
        {
            await using CancellationTokenRegistration link = cancellationToken.UnsafeRegister(
                static source => ((CancellationTokenSource?)source)?.Cancel(),
                queryCancellation
            );
            bool isLast = false;
            while (!isLast)
            {
                (ReadOnlyMemory<byte> chunk, isLast) = await TakeAsync();
                yield return SqlAnswerCodec.Decode(chunk);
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
        await (_expiry?.DisposeAsync() ?? default);
        Abandon();
        try
        {
            await running;
        }
#pragma warning disable CA1031 // The consumer has already seen any error, or has stopped reading.
        catch (Exception)
#pragma warning restore CA1031
        { }

        chunks.Dispose();
        queryCancellation?.Dispose();
    }

    /// <summary>Signals that the consumer has stopped reading. The object must still be disposed.</summary>
    internal void Abandon()
    {
        queryCancellation?.Cancel();
        chunks.Abandon();
    }
}
