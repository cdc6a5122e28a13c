namespace Graft.Server;

/// <summary>
/// Limits the outstanding requests of a WebSocket, which isn't read while no permit is free. Thread-safe.
/// </summary>
/// <remarks>
/// The requests of a stream that waits for the write lock are <em>exempt</em>. Otherwise they could keep the holder's
/// <c>COMMIT</c> from being read. They keep their memory leases.
/// </remarks>
internal sealed class SocketPermits : IDisposable
{
    private const int ActiveMax = 128;
    private const int OutstandingMax = 8192;

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _draining = new();
    private TaskCompletionSource? _changed;
    private int _outstanding;
    private int _exempt;

    /// <summary>Canceled when the socket accepts no more requests.</summary>
    internal CancellationToken Draining => _draining.Token;

    public void Dispose() => _draining.Dispose();

    /// <summary>Waits for a permit. No permit becomes free once the socket is draining.</summary>
    internal Task AcquireAsync(CancellationToken cancellationToken) =>
        UntilAsync(
            () =>
            {
                bool isFree =
                    _outstanding - _exempt < ActiveMax
                    && _outstanding < OutstandingMax
                    && !_draining.IsCancellationRequested;
                _outstanding += isFree ? 1 : 0;
                return isFree;
            },
            cancellationToken
        );

    internal void Release() => Change(outstanding: -1, exempt: 0);

    /// <summary>Changes the number of exempt requests.</summary>
    internal void Exempt(int change) => Change(outstanding: 0, change);

    /// <summary>Ends all waits for the write lock, and waits until no request is outstanding.</summary>
    internal async Task DrainAsync()
    {
        await _draining.CancelAsync();
        await UntilAsync(() => _outstanding == 0, CancellationToken.None);
    }

    private void Change(int outstanding, int exempt)
    {
        lock (_gate)
        {
            (_outstanding, _exempt) = (_outstanding + outstanding, _exempt + exempt);
            _changed?.SetResult();
            _changed = null;
        }
    }

    private async Task UntilAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            TaskCompletionSource changed;
            lock (_gate)
            {
                if (condition())
                {
                    return;
                }

                changed = _changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            await changed.Task.WaitAsync(cancellationToken);
        }
    }
}
