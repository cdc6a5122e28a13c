namespace Graft.Server;

/// <summary>
/// Limits the capacity of the write queue. When it is full, requests wait and are admitted in FIFO order.
/// </summary>
/// <param name="requestsMax">The maximum number of requests.</param>
/// <param name="bytesMax">The maximum total size. A single larger request is admitted when the queue is empty.</param>
internal sealed class QueueCapacity(int requestsMax, long bytesMax)
{
    private readonly Lock _gate = new();
    private readonly Queue<Wait> _waiting = new();
    private int _requests;
    private long _bytes;
    private bool _isClosed;

    /// <summary>Acquires a slot, waiting if necessary.</summary>
    /// <param name="bytes">The request's size.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>Whether a slot was acquired. If so, the caller must call <see cref="Leave"/>.</returns>
    internal async Task<bool> EnterAsync(long bytes, TimeSpan timeout, CancellationToken cancellation)
    {
        var wait = new Wait(bytes);
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            _waiting.Enqueue(wait);
            Admit_NeedsLock();
        }

        if (wait.Task.IsCompleted)
        {
            return await wait.Task;
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        await using CancellationTokenRegistration registration = deadline.Token.UnsafeRegister(
            static wait => ((Wait)wait!).TrySetResult(false),
            wait
        );
        return await wait.Task;
    }

    /// <summary>Releases a slot.</summary>
    internal void Leave(long bytes)
    {
        lock (_gate)
        {
            _requests--;
            _bytes -= bytes;
            Admit_NeedsLock();
        }
    }

    /// <summary>Stops admitting requests and rejects those that are waiting.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            while (_waiting.TryDequeue(out Wait? wait))
            {
                wait.TrySetResult(false);
            }
        }
    }

    private void Admit_NeedsLock()
    {
        while (
            _waiting.TryPeek(out Wait? next)
            && (
                next.Task.IsCompleted
                || (_requests < requestsMax && (_requests == 0 || _bytes + next.Bytes <= bytesMax))
            )
        )
        {
            _waiting.Dequeue();

            // The waiter may have timed out already.
            if (next.TrySetResult(true))
            {
                _requests++;
                _bytes += next.Bytes;
            }
        }
    }

    private sealed class Wait(long bytes)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        internal long Bytes { get; } = bytes;
    }
}
