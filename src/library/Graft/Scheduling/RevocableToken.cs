namespace Graft;

/// <summary>
/// The source of a token that an application relies on for safety, such as the token for leadership or for a lock.
/// Revocation waits neither for the thread pool nor for the token's callbacks. Thread-safe.
/// </summary>
/// <remarks>
/// <c>Cancel</c> would run the callbacks on the revoking thread. <c>CancelAsync</c> would run them on the thread pool,
/// and so leave linked tokens live while the pool is starved.
/// </remarks>
#pragma warning disable CA1001 // The source has no timer or wait handle, and its token outlives this object.
internal sealed class RevocableToken
#pragma warning restore CA1001
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _source = new();
    private readonly List<CancellationTokenSource> _linked = [];
    private volatile bool _isObserved;
    private bool _isRevoked;

    /// <summary>Reads the token's state without handing out the token, which makes revocation need a thread.</summary>
    internal bool IsCanceled => _source.IsCancellationRequested;

    internal CancellationToken Token
    {
        get
        {
            if (!_isObserved)
            {
                lock (_gate)
                {
                    _isObserved = true;
                }
            }

            return _source.Token;
        }
    }

    /// <summary>
    /// Makes revocation cancel a source that is linked to <see cref="Token"/> directly. The link alone is a callback,
    /// which has to wait for the token's other callbacks.
    /// </summary>
    internal void Include(CancellationTokenSource linked)
    {
        lock (_gate)
        {
            if (!_isRevoked)
            {
                _linked.Add(linked);
            }
        }
    }

    /// <summary>Cancels the token before returning, or in a simulation as a separate step.</summary>
    /// <param name="simulation">The context of a simulation, which has no second thread; otherwise null.</param>
    /// <param name="onFailure">Receives the exceptions of the callbacks.</param>
    internal void Revoke(SynchronizationContext? simulation, Action<AggregateException> onFailure)
    {
        if (simulation is not null)
        {
#pragma warning disable VSTHRD001 // There is no main thread: this is the simulation's context.
            simulation.Post(_ => Cancel(_source, onFailure), null);
#pragma warning restore VSTHRD001
            return;
        }

        lock (_gate)
        {
            _isRevoked = true;
            if (!_isObserved)
            {
                // There can be no callbacks, so a node with many groups needs no thread for each.
                _source.Cancel();
                return;
            }
        }

        foreach (CancellationTokenSource source in _linked.Append(_source))
        {
            CancelOnOwnThread(source, onFailure);
        }
    }

    private static void CancelOnOwnThread(CancellationTokenSource source, Action<AggregateException> onFailure)
    {
        bool isDone = false;
        if (!CallbackThreads.TryStart(Run))
        {
#pragma warning disable RS0030 // Not simulated. The token is still canceled now, and only its callbacks may be late.
            _ = source.CancelAsync();
#pragma warning restore RS0030
            return;
        }

        // Cancel sets the flag before it runs any callback.
        SpinWait.SpinUntil(() => source.IsCancellationRequested || Volatile.Read(ref isDone));

        void Run()
        {
            Cancel(source, onFailure);
            Volatile.Write(ref isDone, true);
        }
    }

    private static void Cancel(CancellationTokenSource source, Action<AggregateException> onFailure)
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException thrown)
        {
            onFailure(thrown);
        }
        catch (ObjectDisposedException)
        {
            // The owner of a linked source has finished its work.
        }
    }
}
