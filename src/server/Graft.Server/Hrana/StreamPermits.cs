namespace Graft.Server;

/// <summary>Exempts one stream's requests from the socket's limit while it waits for the write lock.</summary>
internal sealed class StreamPermits(SocketPermits socket, CancellationToken aborted) : ILockWaiter
{
    private readonly Lock _gate = new();
    private int _requests;
    private bool _isWaiting;

    public CancellationToken Disconnected => aborted;

    public async Task WaitAsync(Func<CancellationToken, Task> wait, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(socket.Draining, cancellationToken);
        SetWaiting(true);
        try
        {
            await wait(either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RejectedException(
                RejectReason.Stopping,
                "The connection is closing, so the transaction was not started. Reconnect and retry."
            );
        }
        finally
        {
            SetWaiting(false);
        }
    }

    /// <summary>Changes the number of the stream's outstanding requests. Thread-safe.</summary>
    internal void Count(int change)
    {
        lock (_gate)
        {
            _requests += change;
            socket.Exempt(_isWaiting ? change : 0);
        }
    }

    private void SetWaiting(bool isWaiting)
    {
        lock (_gate)
        {
            socket.Exempt((isWaiting ? _requests : 0) - (_isWaiting ? _requests : 0));
            _isWaiting = isWaiting;
        }
    }
}
